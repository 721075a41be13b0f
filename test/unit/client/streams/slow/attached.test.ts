import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect, type LogFields, silentLogger, textOf } from "../../../../../src/client/node.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { expectCode } from "../../../../kit/errors.ts";
import { until } from "../../../../kit/wait.ts";
import { attachTo, serveAlone } from "../../attach/slow/attach-kit.ts";
import { outcomeOf } from "../../scripted-transfers.ts";

const CLIENT = join(import.meta.dir, "../../../../../clients/node/lib/client-node.js");

/** Sends one message, and keeps the stream open. */
async function* unfinished() {
  yield "one";
  await new Promise(() => {});
}

test("the handlers of streams get their contexts, and each failure has its code", async () => {
  const { url, peer } = await serveAlone();
  const failures: (LogFields | undefined)[] = [];
  const node = await attachTo(url, {
    logger: { ...silentLogger, warn: (_, fields) => failures.push(fields) },
    async *onStream(messages, context) {
      for await (const key of messages)
        await context.node.put(textOf(key), "v", { fence: context });
      yield* [context.id, context.from, context.metadata.table ?? ""];
    },
    async *onStreamBroadcast(messages) {
      yield* messages;
      throw new Error("no ink");
    },
    onBroadcast: () => Promise.reject(new Error("no paper")),
  });
  const replies = node.streamToLeader(["k"], { metadata: { id: "7", table: "orders" } });
  expect(await outcomeOf(replies)).toEqual(["7", peer, "orders", "end"]);
  expect(await node.getEntry("k")).toMatchObject({ value: "v" });
  const failed = { node: peer, error: { code: "handler_failed" } };
  expect(await Array.fromAsync(node.streamBroadcast(["a"]))).toMatchObject([
    { node: peer, data: Uint8Array.of(97) },
    failed,
  ]);
  expect(await Array.fromAsync(node.broadcastStream("a"))).toMatchObject([failed]);
  expect(failures).toMatchObject([{ handler: "onStreamBroadcast" }, { handler: "onBroadcast" }]);
});

test("when one side of a stream leaves or closes, the other side gets an error, and no failure is logged", async () => {
  const { url } = await serveAlone();
  const seen: string[] = [];
  const handling = await attachTo(url, {
    logger: { ...silentLogger, warn: (line) => seen.push(line) },
    async *onStream(messages) {
      yield "ready";
      try {
        for await (const _ of messages);
      } catch (error) {
        seen.push("cut");
        throw error;
      }
    },
  });
  const opened = async (client: ReturnType<typeof connect>) => {
    const replies = client.streamToLeader(unfinished());
    await replies.next();
    return replies;
  };
  await using staying = connect(url, { timeoutMs: 60_000 });
  await (await opened(staying)).return?.();
  await until("the handler of the left stream fails", () => seen.length === 1);

  const closing = connect(url, { timeoutMs: 60_000 });
  const stopped = await opened(closing);
  await closing.close();
  await expectCode(stopped.next(), "stopped");
  await until("the handler of the closed client's stream fails", () => seen.length === 2);

  const orphaned = await opened(staying);
  await handling.close();
  await expect(orphaned.next()).rejects.toThrow();
  expect(seen).toEqual(["cut", "cut", "cut"]);
});

test("on Node, close flushes a writer, and neither an abandoned writer or reader nor a finished stream keeps the process alive", async () => {
  const { url } = await serveAlone();
  await attachTo(url, { onStream: (messages) => messages });
  const program = join(await testFolder(), "program.mjs");
  await Bun.write(
    program,
    `import { connect } from ${JSON.stringify(CLIENT)};
    const [closing, open] = [1, 2].map(() => connect(process.argv[2], { timeoutMs: 60_000 }));
    const written = await closing.spill("lines");
    await written.writer().appendAll(["a", "b"]);
    await closing.close();
    const store = await open.findSpill(written.handle);
    globalThis.kept = [store.writer(), store.reader().batches()];
    for await (const reply of open.streamToLeader((await kept[1].next()).value)) console.log(reply[0]);`,
  );
  expect(await Bun.$`node ${program} ${url}`.text()).toBe("97\n98\n");
});

test("on Node, a program that ends with an open writer flushes it, or else warns", async () => {
  const { url } = await serveAlone();
  const program = join(await testFolder(), "program.mjs");
  await Bun.write(
    program,
    `import { connect } from ${JSON.stringify(CLIENT)};
    const [url, ending] = process.argv.slice(2);
    const limits = ending === "full" ? { memoryBytes: 200_000, diskBytes: 0 } : {};
    const store = await connect(url, { timeoutMs: 60_000 }).spill(ending, { ...limits, expiryMs: 600_000 });
    globalThis.writer = store.writer();
    await writer.appendAll(Array(900).fill("x".repeat(1000)));
    if (ending === "exit") process.exit();`,
  );
  const run = async (ending: string) =>
    (await Bun.$`node ${program} ${url} ${ending}`.quiet()).stderr.toString();
  expect(await run("normal")).toBe("");
  await using client = connect(url, { timeoutMs: 60_000 });
  expect((await (await client.findSpill("normal")).stats()).records).toBe(900);
  for (const ending of ["full", "exit"]) expect(await run(ending)).toContain("may be missing");
});

test("a stream without a handler fails within the client's timeout, and names the cause", async () => {
  // With its long lease, the node alone would wait for longer than the stream may take.
  const { url } = await serveAlone();
  await using client = connect(url, { timeoutMs: 3_000 });
  await expectCode(client.streamToLeader(["one"], { timeoutMs: 30_000 }).next(), "no_handler");
});
