import { expect, test } from "bun:test";
import {
  type Handler,
  type HandlerContext,
  type KeyHandler,
  type MessageContext,
  type MessageHandler,
  type SendContext,
  silentLogger,
  textOf,
} from "../../../src/index.ts";
import type { Core } from "../../../src/node/core.ts";
import { webRuntime } from "../../../src/runtime/web.ts";
import { ProgramHandlers } from "../../../src/node/handlers/program-handlers.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { expectCode } from "../../kit/errors.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

async function sharedOptions() {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  return {
    ...STALL_PROOF,
    store,
    address: "127.0.0.1:0",
    tls: "none",
    logger: silentLogger,
  } as const;
}

test("each handler's context has the node, and that of onSend is a fence until another node leads", async () => {
  const shared = { ...(await sharedOptions()), shards: 3 };
  const contexts: HandlerContext[] = [];
  const node = await start({
    ...shared,
    async onSend(data, context) {
      contexts.push(context);
      await context.node.put("sent", textOf(data), { fence: context });
    },
    onKey: (_, context) => void contexts.push(context),
    onBroadcast(_, context): void {
      contexts.push(context);
    },
  });
  expect(await node.send("hello")).toHaveLength(0);
  await node.sendToOwner("k", "");
  await node.broadcast("");
  expect(contexts.map((context) => context.node === node)).toEqual([true, true, true]);
  expect(JSON.parse(JSON.stringify(contexts[0]))).toMatchObject({ token: node.token });
  expect((await node.getEntry("sent"))?.value).toBe("hello");

  const next = await start(shared);
  await node.stop();
  await until("the next leader", () => next.isLeader);
  await expectCode(next.put("sent", "late", { fence: contexts[0] as SendContext }), "fenced");
});

test("with initial, observers begin with the present members and keys", async () => {
  const node = await start({ ...(await sharedOptions()), shards: 3 });
  await until("the node owns the key", () => node.owned("k") !== null);
  const seen = new Set<string>();
  node.observeOwned(() => seen.add("without initial"));
  node.observe(([self]) => seen.add(`${self?.address}`), { initial: true });
  node.observeOwned(({ gained }) => seen.add(`${gained.has("k")}`), { initial: true });
  await Bun.sleep(0);
  expect(seen).toEqual(new Set([node.address, "true"]));
});

const DATA = new Uint8Array();
/** A context as the tests of a program for an older release make it. */
const newContext = (): MessageContext => {
  return { signal: new AbortController().signal, timeoutMs: 1, id: "id", attempt: 1, from: "a:1" };
};

test("a message during the start gets its node afterwards, or fails with the start", async () => {
  const onBroadcast: Handler = (_, { node }) => node.address;
  const [starting, failing] = [1, 2].map(
    () => new ProgramHandlers({ onBroadcast }, webRuntime(), silentLogger),
  ) as [ProgramHandlers, ProgramHandlers];
  const replies = [starting, failing].map(({ handlers }) =>
    handlers.onBroadcast?.(DATA, newContext()),
  );
  starting.started(fakeNode(), {} as Core);
  for (const program of [starting, failing]) program[Symbol.dispose]();
  expect(await Promise.allSettled(replies)).toMatchObject([
    { value: fakeNode().address },
    { reason: { error: { code: "stopped" } } },
  ]);
});

test("if the lease has just ended, onSend does not run, and the sender gets not_leader", () => {
  const onSend: MessageHandler = () => "reply";
  const onKey: KeyHandler = () => "reply"; // the types of older releases still fit
  const program = new ProgramHandlers({ onSend, onKey }, webRuntime(), silentLogger);
  program.started(fakeNode(), { election: { lease: { heldLease: () => null } } } as Core);
  expect(() => program.handlers.onSend?.(DATA, newContext())).toThrow(
    expect.objectContaining({ error: expect.objectContaining({ code: "not_leader" }) }),
  );
});
