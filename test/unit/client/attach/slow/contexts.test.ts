import { expect, test } from "bun:test";
import { type HandlerContext, type SendContext, textOf } from "../../../../../src/client/node.ts";
import { expectCode } from "../../../../kit/errors.ts";
import { until } from "../../../../kit/wait.ts";
import { attachTo, serveAlone } from "./attach-kit.ts";

test("contexts have the client, that of onSend is a fence, and observers can begin with the present state", async () => {
  const { url, peer } = await serveAlone();
  const contexts: HandlerContext[] = [];
  const node = await attachTo(url, {
    async onSend(data, context) {
      contexts.push(context);
      await context.node.put("sent", textOf(data), { fence: context });
    },
    onKey: (_, context) => void contexts.push(context),
    onBroadcast: (_, context) => void contexts.push(context),
  });
  expect(await node.send("hello")).toHaveLength(0);
  await node.sendToOwner("k", "");
  await node.broadcast("");
  expect(contexts.map((context) => context.node === node)).toEqual([true, true, true]);
  expect(Object.keys(contexts[0] as SendContext)).not.toContain("node");
  expect((await node.getEntry("sent"))?.value).toBe("hello");

  const seen = new Set<string>();
  node.observe(([self]) => seen.add(`${self?.address}`), { initial: true });
  node.observeOwned(({ gained }) => seen.add(`${gained.has("k")}`), { initial: true });
  await Bun.sleep(0);
  expect(seen).toEqual(new Set([peer, "true"]));

  await node.close();
  const next = await attachTo(url, { onSend: () => {} });
  await until("the next process leads", () => next.isLeader);
  await expectCode(next.put("sent", "late", { fence: contexts[0] as SendContext }), "fenced");
});
