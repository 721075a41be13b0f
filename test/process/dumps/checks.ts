// What today's node must find in a dump. Each check has keys of its own, so all may run at once.
import { expect } from "bun:test";
import * as hedgerow from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { CREATE_DATABASE, runSql } from "./databases.ts";
import { type Dump, type Feature, hasFeature, type Observed } from "./dump.ts";
import {
  CALL,
  callText,
  handlersOf,
  HOUR_MS,
  LEASE_MS,
  QUEUE_CALL,
  type Reminder,
  send,
  SHARDS,
  storeUrl,
  YEARLY,
} from "./service.ts";

/** Today's node on the database of a dump. */
export interface OpenedDump extends AsyncDisposable {
  readonly dump: Dump;
  readonly observed: Observed;
  readonly node: hedgerow.HedgerowNode;
  readonly databaseUrl: string;
  /** Runs a command at the node, and returns its output. */
  run(words: string, stdin?: string): Promise<string>;
}

/** The node must find the stored lease, and with state prefixes also the stored number of shards. */
export async function openDump(dump: Dump): Promise<OpenedDump> {
  await using stack = new AsyncDisposableStack();
  const database = stack.use(await CREATE_DATABASE[dump.store](dump.sql));
  const http = `127.0.0.1:${freePort()}`;
  const node = await hedgerow.Hedgerow.start({
    store: storeUrl(database.url, dump.version),
    address: `127.0.0.1:${freePort()}`,
    http,
    logger: hedgerow.silentLogger,
    ...(!hasFeature(dump.version, "states") && { shards: SHARDS }),
    ...handlersOf(hedgerow, dump.version, "repaired"),
  });
  stack.defer(() => node.stop());
  const closing = stack.move();
  return {
    dump,
    observed: dump.observed,
    node,
    databaseUrl: database.url,
    async run(words, stdin = "") {
      const argv = [...words.split(" "), "--server", `http://${http}`];
      const { code, stdout, stderr } = await cli(argv, {}, new TextEncoder().encode(stdin));
      expect(code, stderr).toBe(0);
      return stdout;
    },
    [Symbol.asyncDispose]: () => closing.disposeAsync(),
  };
}

export const CHECKS = {
  async keys({ node, observed }) {
    for (const [key, history] of Object.entries(observed.histories))
      expect(await node.get(key, { ...CALL, limit: -1 }), key).toMatchObject(history);
    const { entries } = await node.list({ ...CALL, prefix: "keys/" });
    expect(entries.map(({ key }) => key)).toEqual(livingKeys(observed, "keys/"));

    const first = observed.histories["keys/history"]?.[1];
    const retried = await node.put("keys/history", "first", { ...CALL, id: "1" });
    expect(retried.timestamp).toBe(Number(first?.timestamp));
    const outdated = node.put("keys/history", "third", { ...CALL, ifVersion: "1" });
    expect(await codeOf(outdated)).toBe("conflict");
    await node.put("keys/history", "third", { ...CALL, id: "3", ifVersion: "2" });
    await node.put("keys/register", "newest", { ...CALL, noAppend: true });
    const valuesOf = async (key: string): Promise<string[]> =>
      (await node.get(key, { ...CALL, limit: -1 })).map(({ value }) => value);
    expect(await valuesOf("keys/history")).toEqual(["third", 'two\nlines of "€"', "first"]);
    expect(await valuesOf("keys/register")).toEqual(["newest"]);
  },

  /** Go's hedge may read the tables on Spanner, so only an operator raises their format. */
  async format({ node, dump }) {
    const isHedges = dump.store === "spanner" && !hasFeature(dump.version, "deletes");
    await node.put("format", "v", CALL);
    expect(await codeOf(node.delete("format", CALL))).toBe(isHedges ? "not_supported" : null);
  },

  async claims({ node, observed }) {
    const fence = { name: "jobs", token: observed.lockToken };
    expect(await codeOf(node.put("fenced", "v", { ...CALL, fence }))).toBeNull();
    await using lock = await node.lock("jobs").acquire();
    expect(Number(lock.token)).toBeGreaterThan(Number(fence.token));
    expect(await codeOf(node.put("fenced", "v", { ...CALL, fence }))).toBe("fenced");
    await (await node.semaphore("exports", 1).acquire()).release();
  },

  async shards({ node, observed }) {
    expect(node.status().leaseMs).toBe(LEASE_MS);
    const { name, token } = JSON.parse(await send(node, "document", ""));
    expect(name).toBe(observed.shard?.name);
    expect(Number(token)).toBeGreaterThan(Number(observed.shard?.token));
  },

  async lifetimes({ node }) {
    const list = () => node.list({ ...CALL, prefix: "ending/" });
    await until("both lifetimes end", async () => (await list()).entries.length === 0);
  },

  async interruptedRun({ node, observed }) {
    expect(await node.get("schedule/interrupted", CALL)).toHaveLength(1);
    const runs: hedgerow.ScheduledRun[] = [];
    node.schedule("interrupted", YEARLY, (run) => runs.push(run), { timeZone: "UTC" });
    const { time, attempt } = await until("the job runs again", () => runs[0]);
    expect(time.toISOString()).toBe(String(observed.interruptedTime));
    expect(attempt).toBeGreaterThan(1);
  },

  async schedules({ node, observed }) {
    const throughJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));
    expect(throughJson(await node.schedules(CALL))).toMatchObject(observed.schedules ?? []);
    expect(throughJson(await node.runs("done", CALL))).toMatchObject(observed.runs ?? []);
  },

  async states({ node, observed }) {
    expect(JSON.parse(await send(node, "carts/later", "milk"))).toEqual({
      items: [`${HOUR_MS}`, "tea", "milk"],
      alarmTime: observed.alarmTime,
    });
    const hasFired = async () => (await stateOf<{ items: string[] }>(node, "carts/due"))?.items[1];
    expect(await until("the alarm fires", hasFired)).toBe("alarm");
  },

  async stateVersions({ node }) {
    const { items } = JSON.parse(await send(node, "versioned/1", "milk"));
    expect(items).toEqual(["tea", "migrated from 2", "milk"]);
  },

  async namedAlarms({ node, observed }) {
    expect(await send(node, "reminders/later", "when")).toBe(String(observed.namedAlarmTime));
    const attempt = await until("the alarm fires", async () => {
      return (await stateOf<Reminder>(node, "reminders/due"))?.firedInAttempts[0];
    });
    expect(attempt).toBeGreaterThan(1);
  },

  async ids({ node, observed }) {
    const call = (text: string, id: string) => send(node, "reminders/later", text, id);
    expect(await call(`${HOUR_MS}`, "accepted")).toBe(String(observed.reply));
    const rejection = await call("-1", "past").catch(({ message }: Error) => message);
    expect(rejection).toBe(String(observed.rejection));
    expect(await codeOf(call("0", "accepted"))).toBe("conflict");
    expect(await stateOf<Reminder>(node, "reminders/later")).toMatchObject({ calls: 1 });
  },

  async activities({ node }) {
    const unfinished = async () => (await node.list({ ...CALL, prefix: "__activities/" })).entries;
    await until("the activities end", async () => (await unfinished()).length === 0);
    expect((await stateOf<{ done: string[] }>(node, "chats/1"))?.done.sort()).toEqual([
      "ending broken",
      "retrying repaired",
      "running repaired",
    ]);
  },

  async keptHistory({ node, run, dump, databaseUrl }) {
    expect(await run("states")).toMatch(/^plans\/ +30d$/m);
    if (dump.store !== "postgres") return;
    await node.put("plans/2", '{"n":3}', CALL);
    const query = "SELECT id, state->>'n' AS n FROM hedgerow.plans ORDER BY id";
    expect([...(await runSql(databaseUrl, query))]).toEqual([
      { id: "1", n: "2" },
      { id: "2", n: "3" },
    ]);
  },

  async queuedCalls({ node, observed, run, databaseUrl }) {
    const callsOf = async (id: string): Promise<unknown[]> =>
      JSON.parse(await run(`inbox calls accounts/${id} --json`)).calls;
    const untilPaid = (id: string, ...paid: number[]) =>
      until(`${id} has paid ${paid}`, async () =>
        Bun.deepEquals(await stateOf(node, `accounts/${id}`), { paid }),
      );
    const { rejected, stopped } = observed.callIds ?? {};
    expect(await callsOf("rejected")).toMatchObject([
      { id: rejected, phase: "rejected", error: "too_low: pay more" },
    ]);
    await untilPaid("failing", 2, 3);
    await untilPaid("resting", -2, 3);
    expect(await callsOf("stopped")).toMatchObject([
      { id: stopped, phase: "stopped", error: expect.stringContaining("the bank is down") },
      { attempts: 0 },
    ]);

    await runSql(databaseUrl, QUEUE_CALL, ["accounts/stopped", callText("pay", 4)]);
    await run("inbox retry accounts/stopped");
    await run(`inbox retry accounts/rejected ${rejected}`);
    await untilPaid("stopped", 2, 3, 4);
    await untilPaid("rejected", 3, 1);
    expect(await runSql(databaseUrl, "SELECT FROM hedgerow.logtable_inbox")).toHaveLength(0);
  },
} satisfies Record<string, (opened: OpenedDump) => Promise<void>>;

export type CheckName = keyof typeof CHECKS;

/** The feature that a release needs for each check. */
const FEATURES: Record<CheckName, Feature> = {
  keys: "keys",
  format: "keys",
  claims: "keys",
  shards: "shards",
  lifetimes: "deletes",
  interruptedRun: "schedules",
  schedules: "runs",
  states: "states",
  stateVersions: "stateVersions",
  namedAlarms: "namedAlarms",
  ids: "ids",
  activities: "activities",
  keptHistory: "keptHistory",
  queuedCalls: "queuedCalls",
};

/** Runs all checks of the data that the dump's release could store. */
export async function expectWhole(dump: Dump): Promise<void> {
  await using opened = await openDump(dump);
  const names = (Object.keys(CHECKS) as CheckName[])
    .filter((name) => hasFeature(dump.version, FEATURES[name]))
    .filter((name) => name !== "queuedCalls" || dump.store === "postgres");
  const failureOf = (name: CheckName): Promise<string[]> =>
    CHECKS[name](opened).then(
      () => [],
      (error: Error) => [`${name}: ${error.stack}`],
    );
  expect((await Promise.all(names.map(failureOf))).flat()).toEqual([]);
}

/** The keys under a prefix that had a value, in order. */
export function livingKeys({ histories }: Observed, prefix: string): string[] {
  const lives = (key: string): boolean =>
    histories[key]?.[0] !== undefined && !histories[key][0].deleted;
  return Object.keys(histories)
    .filter((key) => key.startsWith(prefix) && lives(key))
    .sort();
}

/** The code of a call's error; null if the call succeeds. */
function codeOf(call: Promise<unknown>): Promise<string | null> {
  return call.then(
    () => null,
    ({ code }: hedgerow.HedgerowError) => code,
  );
}

async function stateOf<State>(
  node: hedgerow.HedgerowNode,
  key: string,
): Promise<State | undefined> {
  const [stored] = await node.get(key, CALL);
  return stored && JSON.parse(stored.value);
}
