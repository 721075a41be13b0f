// A pure and a plain actor with many callers, on real nodes and workers: first beside those of the last release, then without.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect, HedgerowError, textOf } from "../../../../src/client/node.ts";
import { BalancedCluster } from "../../../interop/balanced-cluster.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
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
const UNKNOWN_CODES: readonly string[] = ["timeout", "outcome_unknown"];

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

/** Workers in Node. */
class Workers {
  readonly all: Process[] = [];
  readonly running: Process[] = [];

  constructor(private readonly url: string) {}

  async add(version: "released" | "today"): Promise<void> {
    const folder = await temporaryFolder();
    const service = version === "released" ? join(folder, "service.mjs") : SERVICE;
    if (version === "released") {
      await LAST_RELEASE.extract(folder, "clients/node");
      await Bun.write(service, Bun.file(SERVICE));
    }
    const worker = startProcess([this.url, version], folder, {}, ["node", service]);
    this.all.push(worker);
    await worker.waitForOutput(/^attached$/m);
    this.running.push(worker);
  }

  /** Starts a worker, and then ends the oldest one. */
  async replaceOldest(signal: NodeJS.Signals, version: "released" | "today"): Promise<void> {
    await this.add(version);
    const oldest = this.running.shift() as Process;
    oldest.child.kill(signal);
    await oldest.ended();
  }

  async pauseOldest(): Promise<void> {
    const { child } = this.running[0] as Process;
    child.kill("SIGSTOP");
    await Bun.sleep(OUTAGE_MS);
    child.kill("SIGCONT");
  }

  linesOf(pattern: RegExp): string[] {
    return this.all.flatMap(({ stdout }) => stdout.match(pattern) ?? []);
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
      await Promise.all([workers.add("released"), workers.add("today")]);
      const client = connect(balanced.url, { timeoutMs: 20_000 });
      atEnd(() => client.close());
      const load = new BusyLoad(client);
      atEnd(() => load.stop());

      const replaceOldestNode = () => balanced.replace(balanced.cluster.living[0] as Node);
      const faults = (version: "released" | "today") => [
        () => workers.replaceOldest("SIGKILL", version),
        () => workers.pauseOldest(),
        () => disturbNode(balanced, "SIGKILL"),
        () => workers.replaceOldest("SIGKILL", "today"),
        () => disturbNode(balanced, "SIGSTOP"),
      ];
      const rollOutWorker = () => workers.replaceOldest("SIGTERM", "today");
      const startActivities = async () => void load.methods.push("start", "add");
      for (const act of [
        ...[replaceOldestNode, replaceOldestNode, ...faults("released")],
        ...[replaceOldestNode, rollOutWorker, startActivities],
        ...[...faults("today"), rollOutWorker, replaceOldestNode],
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
      const kinds = ["follower pure", "stored call", "stored alarm", "stored activity"];
      const counts = kinds.map((kind) => workers.linesOf(new RegExp(`^${kind}`, "gm")).length);
      const outcomes = [...Map.groupBy(calls, ({ outcome }) => outcome)];
      console.log(
        ...outcomes.map(([outcome, { length }]) => `${outcome}: ${length},`),
        kinds.map((kind, i) => `${kind}: ${counts[i]}`).join(", "),
      );
      expect(kinds.filter((_, i) => counts[i] === 0)).toEqual([]);
    },
    TIMEOUT_MS,
  );
});
