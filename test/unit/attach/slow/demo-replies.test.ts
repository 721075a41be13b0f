// A cluster in which only some nodes have a service, as during the rolling update that adds it.
import { expect, test } from "bun:test";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";
import { attachingNode, WITH_SHARDS } from "./nodes.ts";
import { apiAt, LISTENER, outcomeOf, RawProcess, textOf } from "./raw-process.ts";

test("once a member has had a service for a kind of message, the demo replies to no message of that kind", async () => {
  const folder = await testFolder();
  const flags = [...WITH_SHARDS, "--lease", "60s"];
  const demo = await serve(folder, flags);
  const api = apiAt(demo.url);
  const node = await attachingNode(flags, folder);
  const toOwner = () => api.sendToOwner({ key: "k" });
  expect(textOf((await toOwner()).data)).toContain("received the message");

  // Without the role `owns` the keys stay with the demo.
  const process = await RawProcess.attach(node.url, { handlesKey: true, ...LISTENER });
  await process.detach(0n);
  await until("the demo knows of the service", async () => (await outcomeOf(toOwner())) !== "ok");
  expect(await outcomeOf(toOwner())).toMatch(/^no_handler: no service on \S+ has got .* onKey/);
  const [reply] = await Array.fromAsync(api.broadcast({ onlySendTo: [demo.peer] }));
  expect(reply?.outcome).toEqual({ case: "error", value: expect.stringContaining("onBroadcast") });
  expect(textOf((await api.send({})).data)).toContain("received the message");
});
