// Sends the orders of WORKER.md to the prefixes in its arguments until SIGTERM, and retries nothing. Prints each result and
// each commit as a line of JSON, and at last the keys' ends.
import { setTimeout as sleep } from "node:timers/promises";
import { connect, HedgerowError, type LogEntry, textOf } from "hedgerow/client";
import type { KeyCommit, KeyEnd, StepMessage } from "../../kit/histories/step-history.ts";

const VERBS = ["read", "write", "set", "set", "reject"] as const;
/** Senders for each prefix. Half of them call only the first HOT_KEYS keys, so calls of one key must take turns. */
const SENDERS = 4;
const [HOT_KEYS, ALL_KEYS] = [2, 200];
const PAUSE_MS = 200;
const MAX_DELAY_MS = 1_000;
/** A planned stop lets a handler run for half a second. */
const MAX_WAIT_MS = 100;
/** An alarm that is still pending this long after the last call counts as lost. */
const LAST_ALARM_MS = 20_000;
const ALARMS = "__alarms/";

export interface Order {
  readonly id: string;
  readonly verb: (typeof VERBS)[number];
  readonly delayMs: number;
  readonly waitMs: number;
}

export interface CallerEvents {
  /** The reader decides whether an error means "not done". */
  called: Omit<StepMessage, "outcome"> & { readonly error?: string };
  committed: KeyCommit;
  ended: KeyEnd;
}

const prefixes = process.argv.slice(2);
const cluster = connect(process.env.HEDGEROW_SERVER ?? "", { token: process.env.HEDGEROW_TOKEN });
const pendingAlarms = new Set<string>();
let calls = 0;
let isStopping = false;

const below = (limit: number): number => Math.floor(Math.random() * limit);
const isOfActor = (key: string): boolean => prefixes.some((prefix) => key.startsWith(prefix));

function report<Name extends keyof CallerEvents>(event: Name, fields: CallerEvents[Name]): void {
  console.log(JSON.stringify({ event, ...fields }));
}

async function send(key: string): Promise<void> {
  const [id, sentAt, verb] = [`m${++calls}`, Date.now(), VERBS[below(VERBS.length)] ?? "read"];
  const order: Order = { id, verb, delayMs: below(MAX_DELAY_MS), waitMs: below(MAX_WAIT_MS) };
  const result = await cluster.sendToOwner(key, JSON.stringify(order)).then(
    (reply) => ({ text: textOf(reply) }),
    (error) => {
      const { code, message, rejection } = HedgerowError.from(error);
      return rejection ?? { code, error: message };
    },
  );
  report("called", { id, key, sentAt, endedAt: Date.now(), ...result });
}

async function sendUntilStop(prefix: string, keys: number): Promise<void> {
  while (!isStopping) {
    await send(`${prefix}${below(keys)}`);
    await sleep(PAUSE_MS);
  }
}

function reportCommits(entries: readonly LogEntry[]): void {
  const commits = new Map<string, KeyCommit>();
  for (const { key: row, id, timestamp, deleted, value } of entries) {
    const key = row.startsWith(ALARMS) ? row.slice(ALARMS.length) : row;
    if (!isOfActor(key)) continue;
    const json = deleted ? null : JSON.parse(value);
    if (key !== row) pendingAlarms[deleted ? "delete" : "add"](key);
    const change = key === row ? { writer: json?.writer ?? "" } : { alarm: json };
    const times = { at: Math.floor(timestamp / 1_000), seenAt: Date.now() };
    const name = `${id} ${key}`; // the rows of one commit share its id
    commits.set(name, { ...commits.get(name), key, ...times, ...change });
  }
  for (const commit of commits.values()) report("committed", commit);
}

/** Reports all commits up to the put of this key. Returns the cursor after it. */
async function watchUntil(marker: string, cursor?: string): Promise<string> {
  for await (const batch of cluster.watch({ prefix: "", cursor })) {
    reportCommits(batch.entries);
    if (batch.entries.some(({ key }) => key === marker)) return batch.cursor;
  }
  throw new Error("the watch has ended");
}

async function readEnd(key: string): Promise<KeyEnd> {
  const [state, alarm] = await Promise.all([key, ALARMS + key].map((row) => cluster.getEntry(row)));
  const writer = state ? JSON.parse(state.value).writer : "";
  return { key, writer, alarm: alarm ? "pending" : "none" };
}

process.on("SIGTERM", () => (isStopping = true));
await cluster.put("start", "");
const watched = watchUntil("end", await watchUntil("start"));
await Promise.all(
  prefixes.flatMap((prefix) =>
    Array.from({ length: SENDERS }, (_, n) => sendUntilStop(prefix, n % 2 ? HOT_KEYS : ALL_KEYS)),
  ),
);
const deadline = Date.now() + LAST_ALARM_MS;
do await sleep(MAX_DELAY_MS);
while (pendingAlarms.size > 0 && Date.now() < deadline);
await cluster.put("end", "");
await watched;
for (const prefix of prefixes)
  for (let n = 0; n < ALL_KEYS; n++) report("ended", await readEnd(`${prefix}${n}`));
await cluster.close();
