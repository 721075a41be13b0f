import type { Subprocess } from "bun";
import type { Sample } from "../../harness/harness.ts";
import { endProcess, startProgram, waitUntil } from "../../harness/processes.ts";
import { PutLoad } from "./put-load.ts";

const SETTLE_DEADLINE_MS = 30_000;
/** Milliseconds of load before the signal, and after the next leader is known. */
const LOAD_MS = { before: 1_000, after: 300 } as const;
/** Maximum milliseconds for which a leader is stopped. On SQLite it may hold the lock that its successor needs. */
const MAX_STOP_MS = 7_500;
const ASK_EVERY_MS = 20;

export type Signal = "SIGKILL" | "SIGSTOP" | "SIGTERM";

/** A member of a cluster of processes. */
export interface Member {
  /** URL of its listener for clients. */
  readonly url: string;
  /** Port of its listener for other members. */
  readonly peerPort: number;
  /** The command that starts the member, also after a kill. */
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly ready: () => Promise<boolean>;
  /** Number of the leader, counted from 0, as this member knows it; null for none. */
  readonly leader: () => Promise<number | null>;
  /** Whether a put through this member was accepted. */
  readonly put: (key: string, value: string) => Promise<boolean>;
  /** All values of a key, then the new ones, until the signal aborts. */
  readonly watch?: (key: string, signal: AbortSignal) => AsyncIterable<string>;
  /** All values of a key. */
  readonly history?: (key: string) => Promise<string[]>;
}

/** A cluster of real processes with a leader. The benchmark can kill them and start them again. */
export class Cluster implements AsyncDisposable {
  readonly #children: Subprocess[] = [];
  #rounds = 0;

  private constructor(readonly members: readonly Member[]) {}

  static async start(members: readonly Member[]): Promise<Cluster> {
    const cluster = new Cluster(members);
    try {
      // Started at the same time, since some clusters need most of their members to become ready.
      const started = members.map(async (member, i) => {
        cluster.#children[i] = await startProgram(member.command, member);
      });
      await Promise.all(started);
      await cluster.#settled();
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Sends the signal to the leader while callers put through the other members. Measures until the next one leads. */
  async failOver(signal: Signal): Promise<Sample> {
    const leader = await this.#settled();
    const child = this.#children[leader] as Subprocess;
    const others = this.members.filter((_, number) => number !== leader);
    const load = new PutLoad(others, `round-${this.#rounds++}`);
    await Bun.sleep(LOAD_MS.before);
    const signaledAt = load.startMeasuring();
    child.kill(signal);
    const resume = setTimeout(() => child.kill("SIGCONT"), MAX_STOP_MS);
    await waitUntil("the next leader", SETTLE_DEADLINE_MS, async () => {
      await Bun.sleep(ASK_EVERY_MS);
      const known = await Promise.all(others.map((member) => member.leader()));
      // A leader that was resumed before another took over leads again.
      const isResumed = signal === "SIGSTOP" && performance.now() - signaledAt > 2 * MAX_STOP_MS;
      return known.every((next) => next !== null && (next !== leader || isResumed));
    });
    const nextLeaderMs = performance.now() - signaledAt;
    clearTimeout(resume);
    child.kill("SIGCONT");
    await Bun.sleep(LOAD_MS.after);
    const sample = await load.end();
    await endProcess(child);
    const member = this.members[leader] as Member;
    this.#children[leader] = await startProgram(member.command, member);
    return { ...sample, nextLeaderMs };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => endProcess(child)));
  }

  /** Waits until all members know one leader and a put succeeds. Returns the leader's number. */
  async #settled(): Promise<number> {
    let leader: number | null = null;
    await waitUntil("all members agree on a leader", SETTLE_DEADLINE_MS, async () => {
      const known = await Promise.all(this.members.map((member) => member.leader()));
      leader = known[0] ?? null;
      return leader !== null && known.every((other) => other === leader);
    });
    for (const member of this.members) {
      await waitUntil("a put is accepted", SETTLE_DEADLINE_MS, () => member.put("key", "value"));
    }
    return leader as unknown as number;
  }
}
