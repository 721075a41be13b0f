// The library's handlers share the event loop with its node.
import { expect, test } from "bun:test";
import { type HedgerowOptions, keyState, silentLogger, textOf } from "../../src/index.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { LONG } from "../kit/long.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

/** CI has a lease that no busy machine misses, and relies on the count of the loop's turns. */
const [ALARMS, BLOCK_MS, LEASE] = LONG ? [200, 100, {}] : [30, 20, STALL_PROOF];
const CALL = { timeoutMs: 60_000 };

async function sharedOptions(): Promise<HedgerowOptions> {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  return { ...LEASE, store, address: "127.0.0.1:0", tls: "none", logger: silentLogger, shards: 3 };
}

test("overdue alarms block the event loop: it turns between them, the node keeps its keys, and each runs once", async () => {
  const options = await sharedOptions();
  const keys = Array.from({ length: ALARMS }, (_, i) => `games/${i}`);
  const first = await start({ ...options, statePrefixes: ["games/"] });
  await Promise.all(keys.map((key) => first.put(key, "{}", CALL)));
  await Promise.all(keys.map((key) => first.put(`__alarms/${key}`, '{"at":1}', CALL)));
  await first.stop();

  const runs: { key: string; token: string | undefined; turn: number }[] = [];
  let turn = 0;
  const games = keyState({
    initial: {},
    onMessage() {},
    onAlarm(_, { key, node }) {
      runs.push({ key, token: node.owned("games/0")?.token, turn });
      setImmediate(() => turn++);
      Bun.sleepSync(BLOCK_MS);
    },
  });
  const node = await start({ ...options, keyStates: { "games/": games } });
  await until(
    "the alarms",
    async () => (await node.metrics()).includes(`{kind="alarm",outcome="stored"} ${ALARMS}`),
    100_000,
  );
  expect(runs.map(({ key }) => key).sort()).toEqual(keys.sort());
  expect(new Set(runs.map((run) => run.turn)).size).toBe(ALARMS);
  expect(new Set(runs.flatMap(({ token }) => token ?? [])).size).toBe(1);
}, 120_000);

test("handlers that have waited for a blocking one may reuse the buffer of their replies", async () => {
  const buffer = new Uint8Array(1);
  const onSend = (data: Uint8Array) => {
    if (textOf(data) === "a") Bun.sleepSync(50);
    buffer.set(data);
    return buffer;
  };
  const node = await start({ ...(await sharedOptions()), onSend });
  const texts = [..."abcdef"];
  await node.send("-", CALL);
  const replies = await Promise.all(texts.map((text) => node.send(text, CALL)));
  expect(replies.map((reply) => textOf(reply))).toEqual(texts);
});
