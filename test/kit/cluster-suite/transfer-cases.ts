// Spill stores and streams, as one program uses them on a node and on a client. It imports only types, like cases.ts.
import type { ConnectedClient } from "../../../src/api/connected-client.ts";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { fails, same } from "./assertions.ts";

export interface TransferWorld {
  /** A node or client of a cluster whose nodes have the handlers of `SuiteCluster`. */
  readonly a: HedgerowNode | ConnectedClient;
  /** A name that no other case uses. */
  readonly name: string;
}

const text = (data: Uint8Array) => new TextDecoder().decode(data);

export const TRANSFER_CASES: Record<string, (world: TransferWorld) => Promise<void>> = {
  async "a spill store's records are read back beside their open writer"({ a, name }) {
    const lineOf = (i: number) => `${i} ü`.padEnd(1_000);
    const store = await a.spill(name, { memoryBytes: 2 ** 20 });
    await store.writer().appendAll(Array.from({ length: 3_000 }, (_, i) => lineOf(i)));
    let next = 5;
    for await (const record of store.reader({ from: next })) same(text(record), lineOf(next++));
    const { records, limits } = await (await a.findSpill(store.handle)).stats();
    same([next, records, limits.memoryBytes], [3_000, 3_000, 2 ** 20]);
    await fails(() => a.spill(name, { memoryBytes: 2 ** 21 }), "other_limit");
    await fails(
      () => a.spill(`${name}/new`, { diskBytes: 0.5 }),
      "invalid_argument",
      "whole number",
    );
    await fails(() => a.spill(store.handle), "invalid_argument", "findSpill");
    await store.close();
    await fails(() => a.findSpill(store.handle), "not_found");
  },

  async "a stream to the leader is full duplex, and carries the largest message"({ a }) {
    let onReply = () => {};
    async function* input() {
      for (const message of ["one", "", "x".repeat(4 * 2 ** 20)]) {
        const replied = new Promise<void>((resolve) => (onReply = resolve));
        yield message;
        await replied;
      }
    }
    const lengths: number[] = [];
    for await (const reply of a.streamToLeader(input())) {
      lengths.push(reply.length);
      onReply();
    }
    same(lengths, [3, 0, 4 * 2 ** 20]);
  },

  async "a stream's handler fails after its replies"({ a }) {
    const replies: string[] = [];
    const read = async () => {
      for await (const reply of a.streamToLeader(["one", "fail"])) replies.push(text(reply));
    };
    await fails(read, "handler_failed", "asked to fail");
    same(replies, ["one"]);
  },

  async "the replies to a broadcast and to a stream to all name their members"({ a }) {
    const onlySendTo = (await a.listMembers()).slice(0, 1).map(({ address }) => address);
    const seen: string[] = [];
    for (const replies of [
      a.broadcastStream("hello", { onlySendTo }),
      a.streamBroadcast(["one", "fail"], { onlySendTo }),
    ]) {
      for await (const reply of replies) {
        same([reply.node], onlySendTo);
        seen.push("data" in reply ? text(reply.data) : Reflect.get(reply.error, "code"));
      }
    }
    same(seen, ["member: hello", "one", "handler_failed"]);
  },
};
