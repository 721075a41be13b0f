import type { BroadcastReply } from "../../../src/api/messages.ts";
import { messageOf } from "../../../src/errors.ts";
import type { Core } from "../../../src/node/core.ts";
import type { SimulatedCluster } from "./cluster.ts";

/** The kinds of call for which no workload has a last round. Each gets a key of its own. */
const CALLS: Readonly<Record<string, (core: Core, key: string) => Promise<unknown>>> = {
  get: ({ log }, key) => log.get(key),
  list: ({ log }, key) => log.reader.list({ prefix: key }),
  "noAppend put": ({ log }, key) => log.put(key, "", { noAppend: true }),
  "direct put": ({ log }, key) => log.put(key, "", { directWrite: true }),
  transaction: ({ log }, key) =>
    log.writer.transact({ if: [{ key, version: "" }], put: [{ key, value: "" }] }, {}),
  delete: async ({ log }, key) => {
    await log.put(key, "");
    await log.writer.remove("delete", key, {});
  },
  send: ({ messaging }) => messaging.sendToLeader("last"),
  broadcast: ({ messaging }) => expectAllReplies(messaging.broadcast("last")),
  stream: ({ streams }) => Array.fromAsync(streams.toLeader(["last"])),
  "stream broadcast": ({ streams }) => expectAllReplies(streams.toAll(["last"])),
  "readiness check": (core) => core.ready(),
};

/** Every node makes each kind of call once, after the faults. Returns a function that lists those without success. */
export function makeLastCalls({ nodes }: SimulatedCluster): () => string[] {
  const failures = new Map<string, string>();
  for (const { address, core } of nodes) {
    for (const [kind, call] of Object.entries(CALLS)) {
      const name = `a ${kind} at ${address} after recovery`;
      failures.set(name, "it does not end");
      Promise.try(call, core, `after/${address}/${kind}`).then(
        () => failures.delete(name),
        (error: unknown) => failures.set(name, messageOf(error)),
      );
    }
  }
  return () => [...failures].map(([name, reason]) => `${name}: ${reason}`);
}

async function expectAllReplies(replies: AsyncIterable<BroadcastReply>): Promise<void> {
  for await (const reply of replies) if ("error" in reply) throw reply.error;
}
