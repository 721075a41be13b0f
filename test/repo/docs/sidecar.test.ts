import { expect } from "bun:test";
import { serve } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { sign } from "../../../src/sidecar/signature.ts";
import { connect } from "../../../src/client/index.ts";
import { serveFlags } from "./serve-flags.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/guide/sidecar.md";

testProgram(PAGE, "minimal", "replies to its node, and refuses other requests", async (page) => {
  const withoutNode = (source: string) => source.replace(/^hedgerow serve.*/ms, "");
  await page.run({ name: "node", edit: withoutNode, url: "http://127.0.0.1:1" });
  const key = (await Bun.file(`${page.folder}/callback.key`).text()).trim();
  const port = freePort();
  await page.start({ port });
  const post = async (ageSeconds: number, keys: string[], sent = "hello") => {
    const timestamp = `${Math.floor(Date.now() / 1000) - ageSeconds}`;
    const headers = { "hedgerow-kind": "send", "hedgerow-timestamp": timestamp };
    const signed = { method: "POST", target: "/send", headers, body: Buffer.from("hello") };
    const signature = keys.length > 0 ? { "hedgerow-signature": sign(signed, keys) } : {};
    const init = { method: "POST", body: sent, headers: { ...headers, ...signature } };
    return (await fetch(`http://127.0.0.1:${port}/send`, { ...init, keepalive: false })).status;
  };
  expect(await until("the service", () => post(0, []).catch(() => 0))).toBe(401);
  expect(await post(0, ["another key of the same node", key])).toBe(200);
  expect(await post(0, ["another key of the same node"])).toBe(401);
  expect(await post(0, [key], "changed")).toBe(401);
  expect(await post(400, [key])).toBe(401);

  const { url } = await serve(page.folder, serveFlags(PAGE, "node", { 3000: port }));
  await using cluster = connect(url);
  expect(new TextDecoder().decode(await cluster.send("hello"))).toBe("send: 5 bytes");
  expect(await cluster.broadcast("hi")).toMatchObject([
    { data: new TextEncoder().encode("broadcast: 2 bytes") },
  ]);
});
