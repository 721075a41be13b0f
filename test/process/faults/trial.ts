// Clients record each call to compiled nodes under faults. The accounts' histories give the table's commits, so the
// simulation's checkers judge transfers, lists and watches here too. Erasing a key's name takes an hour, so only the
// simulation checks that.
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { random } from "../../kit/seeds.ts";
import type { Cluster, Node } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import type { StoreKind } from "../stores.ts";
import { Callers, type PutShares } from "./callers.ts";
import { Holders, LOCK } from "./holders.ts";
import { Lifetimes } from "./lifetimes.ts";
import { PrefixReaders } from "./prefix-readers.ts";
import { PurgedKeys } from "./purged-keys.ts";
import { chance, pick } from "./random.ts";
import { Recorder } from "./recorder.ts";
import { BANK, Transfers } from "./transfers.ts";
import { untilAllCallsWork } from "./working-calls.ts";

/** Limit of each wait for progress. No promise is checked by it. */
const WAIT_MS = 90_000;
const CALLERS_PER_NODE = 2;
const PUT_SHARES: PutShares = { noAppend: 0.3, directWrite: 0.25, delete: 0.2 };
/** Pauses of the other clients, as multiples of the callers' pause. */
const PAUSES = { transfers: 3, lifetimes: 12, purges: 4, readers: 4 };
/** A watcher that missed a report reads at the sync interval of 30 s. */
const CATCH_UP_MS = 90_000;
const LAST_LINES = 30;
/** Share of faults that hit the leader. */
const LEADERS = 0.7;

/** Some locks are held for longer than their lease. */
const LOCK_USE_MS = 3_000;

function useMs(longMs: number): number {
  return random() < 0.1 ? longMs : 50 + 500 * random();
}

/** A cluster under faults, whose clients write, read, purge, transfer, watch, let keys expire, and hold permits and a lock. */
export class Trial implements AsyncDisposable {
  readonly recorder = new Recorder();
  readonly holders: Holders;
  readonly callers: Callers<Node>;
  readonly #transfers: Transfers;
  readonly #lifetimes = new Lifetimes();
  readonly #readers: PrefixReaders;
  #probes = 0;

  /** Starts the clients of a settled cluster. Some permits are held for `longUseMs`. */
  constructor(
    { pauseMs }: Pick<StoreKind, "pauseMs">,
    readonly cluster: Cluster,
    longUseMs = 5_000,
  ) {
    this.#transfers = new Transfers(cluster);
    this.#readers = new PrefixReaders(cluster, BANK, PAUSES.readers * pauseMs);
    const purgedKeys = new PurgedKeys(this.recorder);
    this.callers = new Callers(cluster, this.recorder, CALLERS_PER_NODE, pauseMs, PUT_SHARES, [
      { pauseMs: PAUSES.transfers * pauseMs, turn: (node) => this.#transfers.transfer(node) },
      { pauseMs: PAUSES.lifetimes * pauseMs, turn: (node) => this.#lifetimes.write(node) },
      { pauseMs: PAUSES.purges * pauseMs, turn: (node) => purgedKeys.write(node) },
    ]);
    this.holders = new Holders(this.recorder, {
      usePermitMs: () => useMs(longUseMs),
      useLockMs: () => useMs(LOCK_USE_MS),
      pauseMs: pauseMs / 3,
      fenced: true,
    });
    this.holders.begin(cluster.nodes);
  }

  /** The node for the next fault: usually the leader. */
  victim(leader: Node): Node {
    const others = this.cluster.nodes.filter((node) => node !== leader);
    return chance(LEADERS) ? leader : pick(others);
  }

  /** Waits until each of `nodes` has acknowledged a new write. Returns the milliseconds. */
  async writable(nodes: readonly Node[]): Promise<number> {
    const from = performance.now();
    const key = `probes-${this.#probes++}`;
    const written = nodes.map((node) =>
      until(
        `a write through ${node.address}`,
        async () => {
          return (await this.recorder.put(node, { key })).kind === "written";
        },
        WAIT_MS,
      ),
    );
    await this.#explained(Promise.all(written));
    return performance.now() - from;
  }

  /** Waits until the cluster is whole and the lock has a new holder. Returns the leader. */
  async settled(): Promise<Node> {
    const leader = await this.cluster.settled(WAIT_MS);
    await this.#explained(this.holders.given([LOCK], WAIT_MS));
    return leader;
  }

  /**
   * Waits until permits of all current semaphores have new holders. Other clients pause, since the emulator aborts long
   * transactions first, and changes of permits are the longest.
   */
  async givenOn(): Promise<void> {
    this.holders.lockRests = true;
    const given = this.holders.given(this.holders.semaphores, WAIT_MS);
    await this.#explained(Promise.all([this.callers.pause(), given]));
    this.callers.resume();
    this.holders.lockRests = false;
  }

  /**
   * Stops all clients, and throws unless each kind of call works at each node. Returns the violations; with any, the last
   * line names a folder with the history and the logs.
   */
  async finish(): Promise<string[]> {
    await Promise.all([this.callers.stop(), this.holders.stop()]);
    const [node] = this.cluster.living;
    if (node === undefined) return ["no node is left"];
    await this.#explained(untilAllCallsWork(this.cluster.nodes, WAIT_MS));
    const { recorder } = this;
    const transfers = this.#transfers;
    await this.#explained(this.#readers.catchUp(() => transfers.close(node), CATCH_UP_MS));
    await transfers.readTable(node);
    const violations = [
      ...(await recorder.violations(node)),
      ...this.holders.violations(),
      ...transfers.violations(recorder.latePromotion),
      ...this.#readers.violations(transfers.table, recorder.latePromotion),
      ...(await this.#lifetimes.violations(node)),
    ];
    return violations.length === 0 ? [] : [...violations, `see ${this.#keepHistory()}`];
  }

  /** Stops all clients, which would otherwise run on after a failed test. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([
      this.callers.stop(),
      this.holders.stop(),
      this.#readers[Symbol.asyncDispose](),
    ]);
  }

  /** Numbers that show what the run has covered. Complete after `finish`. */
  get figures(): Record<string, number> {
    const { operations, acknowledged, acknowledgedWith, unknown } = this.recorder;
    const { grants, guardedWrites } = this.holders;
    return {
      operations,
      acknowledged,
      "with noAppend": acknowledgedWith.noAppend,
      "with directWrite": acknowledgedWith.directWrite,
      unknown,
      grants,
      "writes under the lock": guardedWrites,
      deletes: acknowledgedWith.isDelete,
      purges: acknowledgedWith.isPurge,
      ...this.#transfers.figures,
      ...this.#readers.figures,
      ...this.#lifetimes.figures,
    };
  }

  /** Writes the calls, the claims and the nodes' logs to a new folder. Returns its path. */
  #keepHistory(): string {
    const folder = mkdtempSync(join(tmpdir(), "hedgerow-violation-"));
    const history = {
      timeOrigin: new Date(performance.timeOrigin),
      calls: Object.fromEntries(this.recorder.histories()),
      claims: this.holders.claims,
      transfers: this.#transfers,
      readings: this.#readers,
    };
    writeFileSync(join(folder, "history.json"), JSON.stringify(history));
    for (const { address, stderr } of this.cluster.nodes) {
      writeFileSync(join(folder, `${address}.log`), stderr);
    }
    return folder;
  }

  /** Adds the nodes' last log lines to an error. */
  async #explained(work: Promise<unknown>): Promise<void> {
    await work.catch((error: Error) => {
      const said = this.cluster.nodes.map(({ address, stderr }) => {
        return [address, ...stderr.trimEnd().split("\n").slice(-LAST_LINES)].join("\n  ");
      });
      throw new Error([error.message, ...said].join("\n"));
    });
  }
}
