// The caller's side, with orders of events that a real node gives only rarely.
import { expect, test } from "bun:test";
import { inspect } from "node:util";
import {
  actor,
  type Cluster,
  type ErrorCode,
  HedgerowError,
  type LogEntry,
  method,
  silentLogger,
} from "../../../../src/index.ts";
import { actorHandle } from "../../../../src/portable/actors/actor-handle.ts";
import { webRuntime } from "../../../../src/runtime/web.ts";
import { failureOf } from "../../../kit/wait.ts";
import { callerOf } from "./actor-kit.ts";

const Counter = actor({
  prefix: "c/",
  initial: { count: 0 },
  methods: { add: method((counter) => ++counter.count) },
});
const real = webRuntime().clock;
const clock = { ...real, schedule: (_: number, run: () => void) => real.schedule(0, run) };
const handleOf = (cluster: Partial<Cluster>) =>
  actorHandle(cluster as Cluster, { clock, logger: silentLogger }, Counter, "7");

/** A state with this count, an absent key, or an error. */
type Event = number | null | ErrorCode;

function entryOf(event: Event): LogEntry | undefined {
  if (typeof event === "string") throw new HedgerowError(event, "scripted");
  return event === null
    ? undefined
    : ({ value: `{"count":${event}}`, version: `v${event}` } as LogEntry);
}

/** The counts that a watch yields, if its reads and its key's watches have these events. */
async function countsOf(
  reads: Event[],
  watches: Event[][],
  starts: unknown[] = [],
): Promise<number[]> {
  async function* watch(_: string, { fromId = "initial" }) {
    starts.push(fromId);
    for (const event of watches.shift() ?? []) yield entryOf(event) ?? { deleted: true };
  }
  const handle = handleOf({
    getEntry: async () => entryOf(reads.shift() ?? null),
    watch: watch as never,
  });
  return (await Array.fromAsync(handle.watch())).map(({ count }) => count);
}

test("a watch that has lost its position continues with the current state, and repeats none", async () => {
  const starts: unknown[] = [];
  const reads: Event[] = [null, 1, "unavailable", 5, null, null];
  const watches: Event[][] = [
    [1, "expired"],
    ["expired"],
    ["invalid_argument"],
    [6, null, "expired"],
    [7],
  ];
  expect(await countsOf(reads, watches, starts)).toEqual([0, 1, 5, 0, 6, 0, 7]);
  expect(starts).toEqual(["initial", "v1", "v5", "initial", "initial"]);
});

test("a failed first read and other errors end a watch", async () => {
  expect(await failureOf(countsOf(["unavailable"], []))).toMatchObject({ code: "unavailable" });
  expect(await failureOf(countsOf([1], [["stopped"]]))).toMatchObject({ code: "stopped" });
});

test("awaiting or printing a handle sends nothing", async () => {
  const handle = handleOf({});
  expect(await handle).toBe(handle);
  expect([JSON.stringify(handle), inspect(handle)]).toEqual([
    '{"key":"c/7"}',
    expect.stringContaining("c/7"),
  ]);
});

test("an empty reply is null, and the error for a reply that does not fit says that the step was stored", async () => {
  const replying = (text: string) => handleOf({ sendToOwner: async () => Buffer.from(text) }).add();
  expect(await replying("")).toBeNull();
  const message = expect.stringContaining('the step of "c/7" was stored');
  for (const text of ["done", "9007199254740993"])
    expect(await failureOf(replying(text))).toMatchObject({ code: "outcome_unknown", message });
});

test("with passes its options to each call, and unknown options are refused", async () => {
  const handle = handleOf({
    sendToOwner: async (_key, _data, options) => Buffer.from(`${options?.timeoutMs ?? 0}`),
  });
  expect([await handle.with({ timeoutMs: 5 }).add(), await handle.add()]).toEqual([5, 0]);
  expect(() => handle.with({ timeout: 5 } as object)).toThrow('no option "timeout"');
  expect(() => handle.watch({ initial: true } as object)).toThrow('no option "initial"');
});

test("an actor's own method findState is called in place of the handle's", async () => {
  const Finder = actor({ ...Counter, methods: { findState: method([String], () => "found") } });
  const { handle } = callerOf(Finder, async (call) => JSON.stringify(call));
  expect(await handle().findState("x")).toBe('{"method":"findState","args":["x"]}');
});

test("if a read meets a newer state, the error names this process and not the owner", async () => {
  const getEntry = async () => ({ value: '{"__hedgerow_version":2}' }) as LogEntry;
  expect(await failureOf(handleOf({ getEntry }).state())).toMatchObject({
    code: "no_handler",
    message: expect.stringContaining("has version 2, but this process's actor has version 1"),
  });
});
