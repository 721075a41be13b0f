import { expect, test } from "bun:test";
import { openResultShortcut } from "../../../../../src/client/attach/result-shortcut.ts";
import { createClient } from "../../../../../src/client/index.ts";
import { serveAlone } from "./attach-kit.ts";

// Without this test, a change of the node's response would only make each result take two requests.
test("the shortcut for results recognizes a real node's success and its refusal", async () => {
  const { url } = await serveAlone(["--attach"]);
  const client = createClient({ addresses: url });
  const { attachment } = await client.attach({});
  const shortcut = openResultShortcut(url, async () => new Headers());
  const call = { timeoutMs: 60_000, signal: new AbortController().signal };
  expect(await shortcut?.({ attachment }, call)).toBe(true);
  await client.detach({ attachment });
  expect(await shortcut?.({ attachment }, call)).toBe(false);
});
