// Export and import of states and alarms.
import { expect, test } from "bun:test";
import type { PrefixWatchOptions } from "../../../../src/api/watches.ts";
import { exportOf, type StateNode, startStateNode } from "./transfer-kit.ts";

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

test("an import writes each alarm after all states", async () => {
  const { node, run } = await startStateNode(["games/"]);
  const states = games(900);
  const alarms = states
    .slice(-200)
    .map(({ key }) => ({ key: `__alarms/${key}`, value: alarm("x") }));
  expect(await run(["import"], exportOf([...alarms, ...states]))).toEqual({
    code: 0,
    stdout: "1,100 keys: 1,100 created\n",
    stderr: "",
  });
  const timesOf = async (prefix: string) =>
    (await node.list({ prefix })).entries.map(({ timestamp }) => timestamp);
  expect(Math.min(...(await timesOf("__alarms/")))).toBeGreaterThan(
    Math.max(...(await timesOf("games/"))),
  );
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
