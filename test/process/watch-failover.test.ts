// How late watchers are while a real leader is killed or suspended, and the other nodes commit by themselves.
import { expect } from "bun:test";
import { join } from "node:path";
import { Hedgerow, type HedgerowNode } from "../../src/index.ts";
import { inFolder } from "../kit/cli/process-kit.ts";
import { type Duration, expectWithin, realTimeTests, timeUntil } from "../kit/real-time.ts";
import { until } from "../kit/wait.ts";
import { LEADS, Program, programSource } from "../unit/node/program-kit.ts";
import { POSTGRES, SQLITE, type StoreKind } from "./stores.ts";

const ROUNDS = 12;

/** Watches a key by itself and by a mirror. `values` are the last ones of both. */
async function watchBothWays(node: HedgerowNode) {
  const mirror = await node.mirror("flags/");
  const ended = new AbortController();
  let byKey: string | undefined;
  const watching = (async () => {
    const options = { fromId: "", signal: ended.signal };
    for await (const { value } of node.watch("flags/a", options)) byKey = value;
  })();
  return {
    values: () => [byKey, mirror.get("flags/a")?.value],
    async [Symbol.asyncDispose]() {
      ended.abort();
      await Promise.all([watching, mirror.close()]);
    },
  };
}

/** Sends the signal to the leader. Returns the times from each later put's result until another node's watchers have it. */
async function delaysAfter(kind: StoreKind, signal: NodeJS.Signals): Promise<Duration[]> {
  await using database = await kind.make();
  const delays: Duration[] = [];
  await inFolder(async (folder) => {
    const store = database.env.HEDGEROW_STORE ?? `sqlite:${join(folder, "cluster.db")}`;
    const source = programSource("await start();");
    await using leader = await Program.run(folder, source, { env: { STORE: store } });
    await leader.printed(LEADS);
    const options = { store, address: "127.0.0.1:0", tls: "none", lease: "60s" } as const;
    await using writer = await Hedgerow.start(options);
    await using watcher = await Hedgerow.start(options);
    await until("all have joined", () => watcher.members().length === 3 && writer.leader !== null);
    await using seen = await watchBothWays(watcher);
    for (let round = 0; round <= ROUNDS; round++) {
      if (round === 1) leader.child.kill(signal);
      // A direct write does not wait for the silent leader, so it is committed before the watchers notice the silence.
      await writer.put("flags/a", `${round}`, { directWrite: round === 1 });
      const delay = await timeUntil("all have it", () =>
        seen.values().every((value) => value === `${round}`),
      );
      if (round > 0) delays.push(delay);
    }
    expect([writer.isLeader, watcher.isLeader]).toEqual([false, false]);
  });
  return delays;
}

const CASES = [
  [SQLITE, "SIGKILL", 500],
  [POSTGRES, "SIGKILL", 500],
  [POSTGRES, "SIGSTOP", 1_500],
] as const;

for (const [kind, signal, boundMs] of CASES) {
  kind.describe(`on ${kind.name}`, () => {
    realTimeTests(60_000)(
      `after ${signal} of the leader, watchers are at most ${boundMs} ms late`,
      async () => {
        const delays = await delaysAfter(kind, signal);
        console.log(`delays, ms: ${delays.map(({ ms }) => Math.round(ms)).join(" ")}`);
        for (const delay of delays) expectWithin("a watcher's delay", delay, boundMs);
      },
    );
  });
}
