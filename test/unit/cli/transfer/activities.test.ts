// The rows that an import writes for activities. No process runs them here.
import { expect, test } from "bun:test";
import type { HedgerowNode } from "../../../../src/api/node.ts";
import { beforeTransactions, exportOf, startStateNode } from "./transfer-kit.ts";

const NEVER = { at: Date.UTC(9999, 0, 1) };
const RENEW = { renew: { at: Date.UTC(2999, 0, 1) } };
const WAITING = { name: "reply", life: "a", startedAt: 5, input: "1", at: 5 };
const RUNNING = {
  token: "7",
  worker: "w",
  process: "p",
  sequence: 1,
  since: 9,
  policy: { firstPauseMs: 1_000, longestPauseMs: 1_000 },
};

const idOf = (n: number) => `00000000-0000-4000-8000-${String(n).padStart(12, "0")}`;
const row = (key: string, value: unknown) => ({ key, value: JSON.stringify(value) });
const activity = (key: string, n: number, fields: object = {}) =>
  row(`__activities/${key}#${idOf(n)}`, { ...WAITING, ...fields });
const marked = (key: string, count: number, alarms: object = {}) => [
  row(key, { turns: 1 }),
  row(`__timers/${key}`, { [`activities:a:${count}`]: NEVER, ...alarms }),
];

/** The activities of the marker's life, by their number, and the marker's count. */
async function storedActor(node: HedgerowNode, key: string) {
  const names = Object.keys(JSON.parse((await node.getEntry(`__timers/${key}`))?.value ?? "{}"));
  const [, life, count = 0] = names.find((name) => name.includes(":"))?.split(":") ?? [];
  const activities: Record<number, object> = {};
  for await (const entry of node.scan(`__activities/${key}#`)) {
    const { life: ownLife, ...fields } = JSON.parse(entry.value);
    if (ownLife === life) activities[Number(entry.key.slice(-12))] = fields;
  }
  return { count: Number(count), activities };
}

const { life: _, ...STORED } = WAITING;

test("an export by prefix has its actors' activities and inputs, and a second import changes nothing", async () => {
  const [first, second] = [await startStateNode(["chats/"]), await startStateNode(["chats/"])];
  const input = exportOf(
    ["chats/1", "chats/2"].flatMap((key) => [
      ...marked(key, 2, RENEW),
      activity(key, 1),
      activity(key, 2, { input: undefined }),
      row(`__inputs/${key}#${idOf(2)}`, "x".repeat(2_000)),
    ]),
  );
  expect(await first.run(["import"], input)).toEqual({
    code: 0,
    stdout: "10 keys: 10 created\n",
    stderr: "",
  });
  const { stdout: part } = await first.run(["export", "--prefix", "chats/1"]);
  expect(await second.run(["import", "--dry-run"], part)).toMatchObject({
    stdout: expect.stringContaining("5 created"),
  });
  expect((await second.node.list({ prefix: "__" })).entries).toEqual([]);
  expect(await second.run(["import"], part)).toMatchObject({
    stdout: "5 keys: 5 created\n",
    stderr: "",
  });
  expect(await storedActor(second.node, "chats/1")).toEqual({
    count: 2,
    activities: { 1: STORED, 2: { ...STORED, input: undefined } },
  });
  expect((await second.node.getEntry(`__inputs/chats/1#${idOf(2)}`))?.value).toHaveLength(2_002);

  await second.node.delete(`__activities/chats/1#${idOf(1)}`);
  expect(await second.run(["import"], part)).toMatchObject({
    stdout: "5 keys: 4 unchanged, 1 kept\n",
    stderr: expect.stringContaining("was imported from this file before, and has ended since"),
  });
  expect((await second.run(["import", "--replace"], part)).stderr).toContain(
    "restored 2 activities",
  );
  expect(Object.keys((await storedActor(second.node, "chats/1")).activities)).toEqual(["1", "2"]);
});

test("an attempt that ran during the export does not count, and a canceled one gets no further attempt", async () => {
  const { node, run } = await startStateNode(["chats/"]);
  const running = { at: undefined, running: RUNNING };
  const input = exportOf([
    ...marked("chats/1", 3),
    activity("chats/1", 1, { ...running, attempts: 1 }),
    activity("chats/1", 2, { ...running, attempts: 3, error: "down" }),
    activity("chats/1", 3, { ...running, attempts: 1, canceled: true }),
  ]);
  await run(["import"], input);
  expect((await storedActor(node, "chats/1")).activities).toEqual({
    1: { ...STORED, at: 9, begun: true },
    2: { ...STORED, at: 9, begun: true, attempts: 2, error: "down" },
    3: {
      ...STORED,
      at: undefined,
      begun: true,
      canceled: true,
      outcome: { kind: "canceled" },
      ending: { at: 9 },
    },
  });
});

test.each([
  ["its state", /"key":"chats\/1"/],
  ["the release", /__activities(?!.*heldUntil)/],
])(
  "an import that fails before %s leaves its 150 activities held, and the next run completes it",
  async (_, pattern) => {
    const { node, run } = await startStateNode(["chats/"]);
    const activities = Array.from({ length: 150 }, (_, n) => activity("chats/1", n));
    const input = exportOf([...marked("chats/1", 150), ...activities]);
    const failing = beforeTransactions(node, pattern, () => Promise.reject(new Error("broken")));
    expect((await run(["import"], input)).code).toBe(1);
    failing.mockRestore();
    const { entries } = await node.list({ prefix: "__activities/", limit: 1_000 });
    expect(entries.filter(({ value }) => JSON.parse(value).heldUntil > Date.now())).toHaveLength(
      150,
    );

    expect(await run(["import"], input)).toMatchObject({ code: 0, stderr: "" });
    const stored = await storedActor(node, "chats/1");
    expect([stored.count, Object.values(stored.activities)]).toEqual([
      150,
      Array(150).fill(STORED),
    ]);
  },
);

test("over a live actor, an import keeps its activities, and --replace leaves exactly those of the input", async () => {
  const { node, run } = await startStateNode(["chats/"]);
  const live = [...marked("chats/1", 3), ...[2, 3, 4].map((n) => activity("chats/1", n))];
  await node.transaction({ put: live });
  const input = exportOf([...marked("chats/1", 2), activity("chats/1", 1), activity("chats/1", 2)]);
  expect((await run(["import"], input)).stdout).toBe("4 keys: 2 unchanged, 2 kept\n");
  expect(await storedActor(node, "chats/1")).toEqual({
    count: 3,
    activities: { 2: STORED, 3: STORED, 4: STORED },
  });

  expect(await run(["import", "--replace"], input)).toMatchObject({
    stdout: "4 keys: 1 created, 2 replaced, 1 unchanged\n",
    stderr: expect.stringContaining('"chats/1" loses 2 activities that the input lacks'),
  });
  expect(await storedActor(node, "chats/1")).toEqual({
    count: 2,
    activities: { 1: STORED, 2: STORED },
  });
});

test("an import names the activities that are incomplete or missing, and counts only the others in the marker", async () => {
  const { node, run } = await startStateNode(["chats/"]);
  const input = exportOf([
    ...marked("chats/1", 2),
    activity("chats/1", 1),
    activity("chats/1", 2, { input: undefined }),
    activity("chats/1", 3, { life: "earlier" }),
    ...marked("chats/2", 1),
    activity("chats/3", 1),
    row("__inputs/mine", 1),
  ]);
  const { stdout, stderr } = await run(["import"], input);
  expect(stdout).toBe("9 keys: 6 created, 3 kept\n");
  expect(stderr.match(/is left out, since the input lacks its actor/g)).toHaveLength(3);
  expect(stderr.match(/"chats\/\d" had 1 activity that the input lacks/g)).toHaveLength(2);
  expect(await storedActor(node, "chats/1")).toEqual({ count: 1, activities: { 1: STORED } });
  expect((await node.list({ prefix: "__" })).entries.map(({ key }) => key)).toEqual([
    `__activities/chats/1#${idOf(1)}`,
    "__inputs/mine",
    "__timers/chats/1",
  ]);
});

test("an import warns of activities under no state prefix, and takes their marker for no alarm", async () => {
  const { run } = await startStateNode([]);
  const { stderr } = await run(
    ["import"],
    exportOf([...marked("chats/1", 1), activity("chats/1", 1)]),
  );
  expect(stderr).toMatch(/^[^\n]*1 activity may never run, such as that of "chats\/1"[^\n]*\n$/);
});
