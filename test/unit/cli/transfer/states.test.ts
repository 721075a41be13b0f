// Export and import of states and alarms.
import { expect, test } from "bun:test";
import type { PrefixWatchOptions } from "../../../../src/api/watches.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { until } from "../../../kit/wait.ts";
import { beforeTransactions, exportOf, type StateNode, startStateNode } from "./transfer-kit.ts";

/** A failed alarm never rings. */
const alarm = (name: string) => `{"error":"${name}"}`;
const games = (count: number) =>
  Array.from({ length: count }, (_, i) => ({
    key: `games/${String(i).padStart(4, "0")}`,
    value: "{}",
  }));

function valuesOf(exported: string): Record<string, string> {
  const lines = exported.trimEnd().split("\n").slice(1, -1);
  return Object.fromEntries(
    lines.map((line) => JSON.parse(line)).map(({ key, value }) => [key, value]),
  );
}

/** Calls `after` once, after the first batch of the first watch of this prefix. */
function afterFirstBatch({ node }: StateNode, prefix: string, after: () => Promise<unknown>): void {
  const watch = node.watch.bind(node);
  let isDue = true;
  async function* delayed(options: PrefixWatchOptions) {
    for await (const batch of watch(options)) {
      if (isDue) {
        isDue = false;
        await after();
      }
      yield batch;
    }
  }
  node.watch = ((options: PrefixWatchOptions) =>
    options.prefix === prefix ? delayed(options) : watch(options)) as typeof node.watch;
}

test.each([[[]], [["--prefix", "games/"]]])(
  "an export %j is whole although states of its first moment are trimmed while it reads",
  async (flags) => {
    const cluster = await startStateNode(["games/"]);
    const { node, run, trimNow } = cluster;
    await run(["import"], exportOf(games(1_500)));
    const { nextPageToken } = await node.list({ prefix: "games/" });
    afterFirstBatch(cluster, flags[1] ?? "", async () => {
      const put = ["games/0001", "games/1400", "games/new"].map((key) => ({
        key,
        value: '{"n":1}',
      }));
      await node.transaction({ put, delete: ["games/0002", "games/1401"] });
      await trimNow(["games/1400", "games/1401"]);
    });
    const { code, stdout } = await run(["export", ...flags]);
    const values = valuesOf(stdout);
    expect([code, Object.keys(values).length]).toEqual([0, 1_499]);
    expect(["0001", "1400", "new", "0002", "1401"].map((name) => values[`games/${name}`])).toEqual([
      ...Array(3).fill('{"n":1}'),
      undefined,
      undefined,
    ]);
    // Control: the first moment has lost both keys.
    const rest = await node.list({ prefix: "games/", pageToken: nextPageToken ?? "" });
    expect(rest.entries).toHaveLength(498);
  },
);

test("an export by prefix has its keys' alarms, of the same moment as the states", async () => {
  const cluster = await startStateNode(["orders/"]);
  const { node, run } = cluster;
  await run(["states", "add", "games/"]); // a node's own prefix cannot be removed
  const step = (key: string, turn: string) =>
    node.transaction({
      put: [
        { key, value: `{"turn":"${turn}"}` },
        { key: `__alarms/${key}`, value: alarm(turn) },
      ],
    });
  for (const key of ["games/1", "games/2", "orders/1"]) await step(key, "x");
  // The states have been read by then, and the alarms not yet.
  afterFirstBatch(cluster, "games/", async () => {
    await step("games/1", "o");
    await step("orders/1", "o");
    await node.transaction({ delete: ["games/2", "__alarms/games/2"] });
    await node.put("games/3", "{}", { ttl: "1h" });
  });
  const { stdout } = await run(["export", "--prefix", "games/"]);
  expect(valuesOf(stdout)).toEqual({
    "__alarms/games/1": alarm("o"),
    "games/1": '{"turn":"o"}',
    "games/3": "{}",
  });
  expect(JSON.parse(/.*games\/3.*/.exec(stdout)?.[0] ?? "").ttlMs).toBeGreaterThanOrEqual(
    3_600_000,
  );

  await run(["states", "remove", "games/"]);
  const removed = await run(["export", "--prefix", "games/1"]);
  expect(Object.keys(valuesOf(removed.stdout))).toEqual(["__alarms/games/1", "games/1"]);
});

test("an export of states fails after its timeout if the node sends nothing", async () => {
  const cluster = await startStateNode(["games/"]);
  const stalled = Promise.withResolvers<void>();
  afterFirstBatch(cluster, "", () => stalled.promise);
  const { code, stdout, stderr } = await cluster.run(["export", "--timeout", "1s"]);
  stalled.resolve();
  expect([code, stdout, stderr]).toEqual([
    1,
    "",
    expect.stringMatching(/\((timeout|unavailable)\)\n$/),
  ]);
});

test("an export by prefix lacks the ids of an actor whose key is that prefix without its slash", async () => {
  const { node, run } = await startStateNode(["games/"]);
  for (const key of ["games/1", "games/1/x"])
    await node.transaction({
      put: [key, `__calls/${key}/id`].map((key) => ({ key, value: "{}" })),
    });
  const { stdout } = await run(["export", "--prefix", "games/1/"]);
  expect(Object.keys(valuesOf(stdout))).toEqual(["__calls/games/1/x/id", "games/1/x"]);
});

test("an import writes each state after its ids, and in one transaction with its alarms", async () => {
  const { node, run } = await startStateNode(["games/"]);
  const keys = games(300).map(({ key }) => key);
  const rows = keys.flatMap((key) => [
    { key, value: "{}" },
    { key: `__alarms/${key}`, value: alarm("x") },
    { key: `__timers/${key}`, value: `{"renew":${alarm("x")}}` },
    { key: `__calls/${key}/id`, value: "{}" },
  ]);
  expect(await run(["import"], exportOf(rows))).toEqual({
    code: 0,
    stdout: "1,200 keys: 1,200 created\n",
    stderr: "",
  });
  const entriesOf = async (root: string) => (await node.list({ prefix: `${root}games/` })).entries;
  const states = await entriesOf("");
  for (const root of ["__alarms/", "__timers/"])
    expect((await entriesOf(root)).map(({ id }) => id)).toEqual(states.map(({ id }) => id));
  const ids = await entriesOf("__calls/");
  expect(ids.filter(({ timestamp }, i) => timestamp > (states[i]?.timestamp ?? 0))).toEqual([]);
});

test("an import leaves out the alarm of a state that has expired", async () => {
  const { node, run } = await startStateNode(["games/"]);
  await node.put("games/1", '{"new":true}');
  const rows = [
    { key: "games/1", value: "{}", ttlMs: 1_000 },
    { key: "__alarms/games/1", value: alarm("x") },
  ];
  const { stdout } = await run(["import"], exportOf(rows, new Date(0)));
  expect([stdout, await node.get("__alarms/games/1")]).toEqual(["2 keys: 2 expired\n", []]);
});

test("an import leaves out the alarm of a state that it keeps, unless it replaces the state", async () => {
  const { node, run } = await startStateNode(["games/"]);
  await node.put("games/1", '{"paid":true}');
  const input = exportOf([
    { key: "__alarms/games/1", value: alarm("x") },
    { key: "games/1", value: "{}" },
  ]);
  const { stdout, stderr } = await run(["import"], input);
  expect([stdout, await node.get("__alarms/games/1")]).toEqual(["2 keys: 2 kept\n", []]);
  expect(stderr).toContain('"__alarms/games/1" is left out');
  expect((await run(["import", "--replace"], input)).stdout).toBe(
    "2 keys: 1 created, 1 replaced\n",
  );
});

test("an import of alarms under no state prefix names the command that lets them ring", async () => {
  const { run } = await startStateNode(["games/"]);
  const keys = ["games/1", "orders/1", "orders/2"];
  const input = exportOf(keys.map((key) => ({ key: `__alarms/${key}`, value: alarm("x") })));
  const { code, stderr } = await run(["import", "--dry-run"], input);
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/^2 alarms .*"orders\/1".*states add PREFIX --trim-history"\n$/),
  ]);
});

test("an import gives the export's time of history to a prefix with the default, and warns of those that keep less", async () => {
  const source = await startStateNode(["plain/"]);
  const target = await startStateNode(["default/", "plain/"]);
  const keep = ({ run }: StateNode, prefix: string, time: string) =>
    run(["states", "add", prefix, "--keep-history", time]);
  for (const prefix of ["default/", "longer/", "missing/", "shorter/"])
    await keep(source, prefix, "30d");
  await keep(target, "longer/", "90d");
  await keep(target, "shorter/", "1d");
  const listed = async () =>
    (await target.run(["states"])).stdout.split(/\s+/).slice(2, -1).join(" ");
  const { stdout: exported } = await source.run(["export"]);

  expect((await target.run(["import", "--dry-run"], exported)).stderr).toContain("would keep");
  expect(await listed()).toBe("default/ 1m longer/ 90d plain/ 1m shorter/ 1d");
  expect((await target.run(["import"], exported)).stderr.trimEnd().split("\n")).toEqual([
    `"default/" now keeps its states' history for 30d, as in the export`,
    expect.stringMatching(/^"missing\/" does not get .*no state prefix.* --keep-history 30d"$/),
    expect.stringMatching(/^"shorter\/" does not get .*own time of 1d.* --keep-history 30d"$/),
  ]);
  expect(await listed()).toBe("default/ 30d longer/ 90d plain/ 1m shorter/ 1d");

  expect((await source.run(["export", "--prefix", "plain/"])).stdout).not.toContain(
    "keepHistoryMs",
  );
  expect(await target.run(["import"], exported.replace("2592000000", '"30d"'))).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/line 1 .*"keepHistoryMs"/),
  });
});

test("an import names the line of each malformed alarm, and stores it as it is", async () => {
  const { node, run } = await startStateNode(["games/"]);
  const valid = ['{"at":4102444800000}', alarm("x")];
  const malformed = ["tomorrow", '{"at":"2099-01-01"}', '{"at":"2099","error":"x"}', "{}"];
  const input = exportOf(
    [...valid, ...malformed].map((value, i) => ({ key: `__alarms/games/${i}`, value })),
  );
  const { code, stdout, stderr } = await run(["import"], input);
  expect(stderr.trimEnd().split("\n")).toEqual(
    [2, 3, 4, 5].map((i) =>
      expect.stringMatching(
        RegExp(`^line ${i + 2}, "__alarms/games/${i}": .*malformed.*milliseconds`),
      ),
    ),
  );
  expect([code, stdout]).toEqual([0, "6 keys: 6 created\n"]);
  expect((await node.getEntry("__alarms/games/2"))?.value).toBe("tomorrow");
});

/** A node whose alarms note their keys. That of `games/over` deletes its actor. */
async function startGames() {
  const fired: string[] = [];
  const cluster = await startStateNode([], {
    keyStates: {
      "games/": {
        initial: {},
        onMessage() {},
        onAlarm(_, step) {
          fired.push(step.key);
          if (step.key === "games/over") step.delete();
        },
      },
    },
  });
  const untilFired = (count: number) =>
    until("the alarms have fired", async () => {
      const { entries } = await cluster.node.list({ prefix: "__alarms/" });
      return fired.length >= count && entries.length === 0;
    });
  return { ...cluster, fired, untilFired };
}

const dueGame = (name: string) => [
  { key: `games/${name}`, value: "{}" },
  { key: `__alarms/games/${name}`, value: '{"at":1}' },
];
const DUE_GAMES = [...dueGame("idle"), ...dueGame("over"), { key: "plain", value: "1" }];

test("a repeated import restores no fired alarm and no deleted actor, but all other keys", async () => {
  const { node, run, fired, untilFired } = await startGames();
  const time = new Date();
  await run(["import"], exportOf(DUE_GAMES, time));
  await untilFired(2);
  await node.delete("plain");
  const corrected = exportOf([...dueGame("added"), ...DUE_GAMES], time);
  for (const flags of [["--dry-run"], []]) {
    const { stdout, stderr } = await run(["import", ...flags], corrected);
    expect(stdout).toStartWith("7 keys: 3 created, 1 unchanged, 3 kept");
    expect(stderr).toContain('"games/over" was imported from this file before');
  }
  await untilFired(3);
  expect(fired.toSorted()).toEqual(["games/added", "games/idle", "games/over"]);
  const keys = Object.keys(valuesOf((await run(["export"])).stdout));
  expect(keys).toEqual(["games/added", "games/idle", "plain"]);
});

test("--replace after a complete import restores them, and counts the alarms", async () => {
  const { run, fired, untilFired } = await startGames();
  const input = exportOf(DUE_GAMES);
  expect((await run(["import", "--replace"], input)).stderr).toBe("");
  await untilFired(2);
  const dry = await run(["import", "--replace", "--dry-run"], input);
  expect(dry.stderr).toStartWith("would restore 2 alarms");
  for (const count of [4, 6]) {
    const { stdout, stderr } = await run(["import", "--replace"], input);
    expect([stdout, stderr]).toEqual([
      "5 keys: 3 created, 2 unchanged\n",
      expect.stringMatching(/^restored 2 alarms .* fire again\n$/),
    ]);
    await untilFired(count);
  }
  expect(fired).toHaveLength(6);
});

test("a later export is another file, and restores an actor", async () => {
  const { run, untilFired } = await startGames();
  await run(["import"], exportOf(dueGame("over"), new Date(1_000)));
  await untilFired(1);
  const { stdout } = await run(["import"], exportOf(dueGame("over"), new Date(2_000)));
  expect(stdout).toBe("2 keys: 2 created\n");
});

test("an actor that was imported before its prefix was added does not return either", async () => {
  const { node, run } = await startStateNode([]);
  const input = exportOf(games(1));
  await run(["import"], input);
  await run(["states", "add", "games/", "--trim-history"]);
  await node.delete("games/0000");
  expect((await run(["import"], input)).stdout).toBe("1 key: 1 kept\n");
});

test.each([[[]], [["--replace"]]])(
  "an import %j that was interrupted before it started its alarms starts those of the remaining actors",
  async (flags) => {
    const { node, run, fired, untilFired } = await startGames();
    const input = exportOf(["deleted", "idle", "moved"].flatMap(dueGame));
    const broken = beforeTransactions(node, /"at\\":1\}/, () => {
      throw new HedgerowError("forbidden", "interrupted");
    });
    const { stderr } = await run(["import", ...flags], input);
    expect(stderr).toContain("may run up to an hour late");
    const { at } = JSON.parse((await node.getEntry("__alarms/games/idle"))?.value ?? "");
    expect((at - Date.now()) / 3_600_000).toBeCloseTo(1, 0);
    broken.mockRestore();
    await node.transaction({
      put: [{ key: "games/moved", value: '{"moves":1}' }],
      delete: ["games/deleted"],
    });
    const { stdout } = await run(["import", ...flags], input);
    expect(stdout).toBe("6 keys: 3 unchanged, 3 kept\n");
    await untilFired(2);
    expect(fired.toSorted()).toEqual(["games/idle", "games/moved"]);
    expect((await node.getEntry("games/moved"))?.value).toBe('{"moves":1}');
  },
);
