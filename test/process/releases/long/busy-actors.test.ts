// A pure and a plain actor with many callers, on real nodes and workers: first beside those of the last release, then without.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect, HedgerowError, textOf } from "../../../../src/client/node.ts";
import { BalancedCluster } from "../../../interop/balanced-cluster.ts";
import { buildGoProgram } from "../../../interop/go-kit.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { installPythonClient } from "../../../kit/python.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";
import type { Node } from "../../processes.ts";
import { POSTGRES } from "../../stores.ts";

const SERVICE = join(import.meta.dir, "busy-service.mjs");
const FLAGS = ["--workers", "--shards", "7", "--state-prefix", "pure/", "--state-prefix", "plain/"];
const KEYS = ["pure/1", "pure/2", "pure/3", "plain/1"];
/** Each key gets this many calls at once, and the next ones a pause after the end of those. */
const BURST = { calls: 12, pauseMs: 500 } as const;
const LEASE_MS = 3_000;
/** Outlasts each lease. */
const OUTAGE_MS = 1.7 * LEASE_MS;
const WAIT_MS = 120_000;
const TIMEOUT_MS = 900_000;
const UNKNOWN_CODES: readonly string[] = ["timeout", "outcome_unknown", "stopped"];
const LANGUAGES = ["Python", "Go", "Node"] as const;

/** Today's client in a language, or the last release's in Node. */
type WorkerKind = (typeof LANGUAGES)[number] | "released";

interface Call {
  readonly key: string;
  readonly method: string;
  readonly sentAt: number;
  endedAt: number;
  /** "replied", or the error's code. */
  outcome: string;
  /** The length and the last entry of the list that the handler got. */
  seen?: string | undefined;
}

/** Compares the calls of one key, by their numbers, with the stored list of those that have taken effect. */
function* violationsOf(calls: ReadonlyMap<number, Call>, stored: readonly number[]) {
  let latestStart = 0;
  for (const number of stored) {
    const { sentAt, endedAt, outcome } = calls.get(number) as Call;
    if (outcome === "replied" && endedAt < latestStart) yield `out of order: ${number}`;
    latestStart = Math.max(latestStart, sentAt);
  }
  for (const [number, { method, outcome, seen }] of calls) {
    const position = stored.indexOf(number);
    const mayBeStored = method !== "reject" && ["replied", ...UNKNOWN_CODES].includes(outcome);
    if (position !== stored.lastIndexOf(number)) yield `doubled: ${number}`;
    if (position >= 0 && !mayBeStored) yield `not done, but stored: ${number}, ${outcome}`;
    if (seen === undefined) continue;
    const length = Number.parseInt(seen, 10);
    if (seen !== `${length} ${stored[length - 1]}`) yield `unstored verdict: ${number}, ${seen}`;
    if (outcome === "replied" && position !== length) yield `lost: ${number}`;
  }
}

/** Bursts of calls to each key. Every second call has an id. */
class BusyLoad {
  readonly calls: Call[] = [];
  methods = ["add", "add", "set", "add", "reject"];
  #isStopped = false;
  readonly #loops: Promise<unknown>;

  constructor(private readonly client: ReturnType<typeof connect>) {
    this.#loops = Promise.all(KEYS.map((key) => this.#callUntilStop(key)));
  }

  /** Waits until each key has replied to a new call. */
  async untilServed(): Promise<void> {
    const first = this.calls.length;
    const isServed = (key: string) =>
      this.calls.slice(first).some((call) => call.key === key && call.outcome === "replied");
    await until("each key replies", () => KEYS.every(isServed), WAIT_MS);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
  }

  async #callUntilStop(key: string): Promise<void> {
    while (!this.#isStopped) {
      await Promise.all(Array.from({ length: BURST.calls }, () => this.#call(key)));
      await Bun.sleep(BURST.pauseMs);
    }
  }

  async #call(key: string): Promise<void> {
    const number = this.calls.length;
    const method = this.methods[number % this.methods.length] as string;
    const call: Call = { key, method, sentAt: performance.now(), endedAt: Infinity, outcome: "" };
    this.calls.push(call);
    const data = JSON.stringify({ method, args: [number] });
    try {
      const reply = await this.client.sendToOwner(key, data, number % 2 ? { id: `${number}` } : {});
      Object.assign(call, { outcome: "replied", seen: JSON.parse(textOf(reply)) });
    } catch (error) {
      const { code, rejection } = HedgerowError.from(error);
      Object.assign(call, { outcome: code, seen: rejection?.text });
    }
    call.endedAt = performance.now();
  }
}

/** The command of a worker's program, which gets the URL as its first argument. */
async function programOf(kind: WorkerKind, folder: string): Promise<string[]> {
  if (kind === "Go") return [await buildGoProgram(join(import.meta.dir, "busy-service.go"))];
  if (kind === "Python")
    return [await installPythonClient(), join(import.meta.dir, "busy-service.py")];
  if (kind === "Node") return ["node", SERVICE];
  await LAST_RELEASE.extract(folder, "clients/node");
  await Bun.write(join(folder, "service.mjs"), Bun.file(SERVICE));
  return ["node", join(folder, "service.mjs")];
}

class Workers {
  readonly #all: { readonly kind: WorkerKind; readonly worker: Process }[] = [];
  readonly #running: Process[] = [];

  constructor(private readonly url: string) {}

  async add(kind: WorkerKind): Promise<void> {
    const folder = await temporaryFolder();
    const worker = startProcess([this.url, kind], folder, {}, await programOf(kind, folder));
    this.#all.push({ kind, worker });
    await worker.waitForOutput(/^attached$/m);
    this.#running.push(worker);
  }

  /** Starts a worker, and then ends the oldest one. */
  async replaceOldest(signal: NodeJS.Signals, kind: WorkerKind): Promise<void> {
    await this.add(kind);
    await this.endOldest(signal);
  }

  async endOldest(signal: NodeJS.Signals): Promise<void> {
    const oldest = this.#running.shift() as Process;
    oldest.child.kill(signal);
    await oldest.ended();
  }

  async pauseOldest(): Promise<void> {
    const { child } = this.#running[0] as Process;
    child.kill("SIGSTOP");
    await Bun.sleep(OUTAGE_MS);
    child.kill("SIGCONT");
  }

  /** Default: the lines of all kinds of workers. */
  linesOf(pattern: RegExp, kind?: WorkerKind): string[] {
    const wanted = this.#all.filter((each) => kind === undefined || each.kind === kind);
    return wanted.flatMap(({ worker }) => worker.stdout.match(pattern) ?? []);
  }
}

async function disturbNode(balanced: BalancedCluster, signal: "SIGKILL" | "SIGSTOP") {
  const node = balanced.cluster.living.at(-1) as Node;
  node.signal(signal);
  await balanced.avoid(node);
  await Bun.sleep(OUTAGE_MS);
  if (signal === "SIGKILL") node.start();
  else node.signal("SIGCONT");
  await balanced.useWhenReady(node);
}

POSTGRES.describe(`${LAST_RELEASE.name} on PostgreSQL`, () => {
  test(
    "busy actors keep their promises under kills, pauses and rollouts, during an update and after it",
    async () => {
      const store = await POSTGRES.make();
      const binary = await LAST_RELEASE.binary();
      const lease = `${LEASE_MS}ms`;
      const balanced = await BalancedCluster.start({ store, binary, lease, flags: FLAGS });
      atEnd(() => balanced[Symbol.asyncDispose]());
      const workers = new Workers(balanced.url);
      for (const kind of ["released", "Node", "Python"] as const) await workers.add(kind);
      const client = connect(balanced.url, { timeoutMs: 20_000 });
      atEnd(() => client.close());
      const load = new BusyLoad(client);
      atEnd(() => load.stop());

      const replaceOldestNode = () => balanced.replace(balanced.cluster.living[0] as Node);
      const nodeFaults = [
        () => disturbNode(balanced, "SIGKILL"),
        () => disturbNode(balanced, "SIGSTOP"),
      ];
      const killWorker = (next: WorkerKind) => () => workers.replaceOldest("SIGKILL", next);
      const rollOutWorker = (next: WorkerKind) => () => workers.replaceOldest("SIGTERM", next);
      const pauseWorker = () => workers.pauseOldest();
      const startActivities = async () => void load.methods.push("start", "add");
      for (const act of [
        // Nodes and a worker of the last release run beside today's.
        ...[replaceOldestNode, replaceOldestNode, killWorker("released"), pauseWorker],
        ...[killWorker("Go"), ...nodeFaults, replaceOldestNode, rollOutWorker("Node")],
        // Only today's are left. In turn, both workers have each language.
        ...[() => workers.endOldest("SIGTERM"), startActivities],
        ...LANGUAGES.flatMap((each) => [killWorker(each), rollOutWorker(each), pauseWorker]),
        ...[killWorker("Python"), ...nodeFaults, rollOutWorker("Go"), replaceOldestNode],
      ]) {
        await act();
        await load.untilServed();
      }
      await load.stop();

      const { calls } = load;
      for (const key of KEYS) {
        const own = new Map([...calls.entries()].filter(([, call]) => call.key === key));
        const stored: number[] = JSON.parse((await client.getEntry(key))?.value ?? "").calls;
        expect([...violationsOf(own, stored)], key).toEqual([]);
        // The negative control: a chain that was stored twice, in place of the next.
        const damaged = stored.toSpliced(BURST.calls, BURST.calls, ...stored.slice(0, BURST.calls));
        expect([...violationsOf(own, damaged)].join("\n")).toMatch(/^doubled/m);
      }
      expect(workers.linesOf(/^unstored.*/gm)).toEqual([]);
      const counts = LANGUAGES.flatMap((language) =>
        ["follower pure", "stored call", "stored alarm", "stored activity"].map((kind) => {
          const { length } = workers.linesOf(new RegExp(`^${kind}`, "gm"), language);
          return { what: `${kind} in ${language}`, length };
        }),
      );
      const outcomes = Array.from(
        Map.groupBy(calls, ({ outcome }) => outcome),
        ([what, { length }]) => ({ what, length }),
      );
      console.log(
        [...outcomes, ...counts].map(({ what, length }) => `${what}: ${length}`).join(", "),
      );
      expect(counts.filter(({ length }) => length === 0)).toEqual([]);
    },
    TIMEOUT_MS,
  );
});
