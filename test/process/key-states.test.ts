// The library's option `keyStates`, on real nodes.
import { expect, test } from "bun:test";
import {
  Hedgerow,
  type HedgerowOptions,
  keyState,
  Rejected,
  silentLogger,
  textOf,
} from "../../src/index.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

const KEY = "games/7";

const games = keyState({
  initial: { player: "x", endedAt: "" },
  onMessage(game, data, step) {
    if (textOf(data) !== game.player) throw new Rejected("not_your_turn", "wait");
    game.player = "o";
    step.setAlarm(3_600_000);
    return step.node.address;
  },
  onAlarm(game, step) {
    game.endedAt = step.node.address;
  },
});

test("a game and its alarm outlive their node, and a sender gets a rejection's code", async () => {
  const options: HedgerowOptions = {
    ...STALL_PROOF,
    store: `sqlite:${await testFolder()}/hedgerow.db`,
    address: "127.0.0.1:0",
    tls: "none",
    logger: silentLogger,
    shards: 3,
    statePrefixes: ["orders/"],
    keyStates: { "games/": games },
    onKey: () => "plain",
  };
  const call = { timeoutMs: 60_000 };
  const first = await start(options);
  expect(textOf(await first.sendToOwner(KEY, "x", call))).toBe(first.address);
  expect(textOf(await first.sendToOwner("other", "", call))).toBe("plain");
  await expect(first.sendToOwner("orders/1", "", call)).rejects.toMatchObject({
    code: "no_handler",
  });

  const second = await start({ ...options, shards: undefined }); // takes the stored number
  await first.stop();
  await expect(second.sendToOwner(KEY, "x", call)).rejects.toMatchObject({
    code: "rejected",
    rejection: { code: "not_your_turn", text: "wait" },
  });
  expect(await second.getEntry(`__alarms/${KEY}`)).toBeDefined();
  await second.put(`__alarms/${KEY}`, JSON.stringify({ at: Date.now() })); // spares the hour
  await until("the alarm", async () => (await second.getEntry(`__alarms/${KEY}`)) === undefined);
  const game = JSON.parse((await second.getEntry(KEY))?.value ?? "");
  expect(game).toEqual({ player: "o", endedAt: second.address });
  await until("the metrics", async () =>
    (await second.metrics()).includes('{kind="alarm",outcome="stored"} 1'),
  );
  const metrics = await second.metrics();
  expect(metrics).toContain('hedgerow_steps_total{kind="message",outcome="rejected"} 1');
  expect(metrics).toContain("hedgerow_alarm_delay_seconds_count 1");
});

test.each<[string, HedgerowOptions]>([
  ["keyStates: states are kept in the store", { store: "none", tls: "none" }],
  ["keyStates: a passive node", { passive: true }],
  ["keyStates: states are kept in the log table", { logTable: "", tls: "none" }],
  ['"games/" overlaps "games/chess/"', { statePrefixes: ["games/chess/"] }],
  ["Hedgerow's own keys", { keyStates: { "__alarms/": games } }],
  [
    'keyStates["games/"].onMessage is undefined',
    { keyStates: { "games/": { initial: {} } as never } },
  ],
])("the start fails with %p", async (problem, options) => {
  const starting = Hedgerow.start({
    store: "sqlite:/unused",
    shards: 3,
    keyStates: { "games/": games },
    ...options,
  });
  await expect(starting).rejects.toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining(problem),
  });
});

test("overdue alarms keep their prefix's limit", async () => {
  const seen = { calls: 0, running: 0, maxRunning: 0 };
  let dueAt = 0;
  const blocking = keyState({
    initial: {},
    maxConcurrentAlarms: 2,
    onMessage: (_state, _data, step) => step.setAlarm(Math.max(0, dueAt - Date.now())),
    async onAlarm() {
      seen.maxRunning = Math.max(seen.maxRunning, ++seen.running);
      await Bun.sleep(150);
      seen.running--;
      seen.calls++;
    },
  });
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${await testFolder()}/hedgerow.db`,
    address: "127.0.0.1:0",
    tls: "none",
    logger: silentLogger,
    shards: 3,
    keyStates: { "games/": blocking },
  });
  const keys = Array.from({ length: 10 }, (_, i) => `games/${i}`);
  await node.sendToOwner("games/0", "", { timeoutMs: 60_000 });
  await until("the first alarm has fired", () => seen.calls === 1, 60_000);
  dueAt = Date.now() + 500;
  await Promise.all(keys.map((key) => node.sendToOwner(key, "", { timeoutMs: 60_000 })));
  await until("all alarms have fired", () => seen.calls > keys.length, 60_000);
  expect(seen.maxRunning).toBeLessThanOrEqual(2);
});
