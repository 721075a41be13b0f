import type { LogEntry } from "../../../src/api/keys.ts";
import type { Mirror, MirrorChange } from "../../../src/api/watches.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { PrefixView } from "../../kit/histories/prefix-view.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "./cluster.ts";
import type { ObservedTable } from "./observed-table.ts";
import type { Prng } from "./prng.ts";

/** Keys without `noAppend` puts and purges, whose lists are exactly of one moment. */
const LISTED = "bank/";
const PREFIXES = [LISTED, LISTED, "item/", "flag/", "session/"];

/** Durations of the calls of a mirror's `onChange`, in turn. */
const CALLBACK_MS = [300, 0, 20];

/** Valid ends of a read under faults. */
const EXPECTED = new Set(["unavailable", "timeout", "stopped"]);

/** A watch or mirror that runs on a node's process. */
interface Follower {
  readonly view: PrefixView;
  readonly machine: SimulatedNode["machine"];
}

/**
 * Callers that list, watch and mirror prefixes. A watcher often leaves after some batches, and continues from its cursor
 * on another node. Each reader has a `PrefixView`, which checks what it receives.
 */
export class PrefixReaders {
  readonly counts = { lists: 0, batches: 0, resumptions: 0, mirrorUpdates: 0 };
  readonly #views: PrefixView[] = [];
  readonly #following = new Set<Follower>();
  readonly #wrong: string[] = [];
  readonly #prng: Prng;
  #stopped = false;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly table: ObservedTable,
  ) {
    this.#prng = cluster.prng.fork();
  }

  start(untilMs: number): void {
    const { scheduler } = this.cluster;
    const next = () => {
      if (this.#stopped || scheduler.now >= untilMs) return;
      const node = this.#prng.pick(this.cluster.nodes);
      const prefix = this.#prng.pick(PREFIXES);
      const kind = this.#prng.int(4);
      if (kind === 0) void this.#list(node);
      else if (kind === 1) void this.#mirror(node, prefix, this.#prng.between(1_000, 10_000));
      else this.#watchInParts(this.#view("watch", prefix));
      scheduler.after(this.#prng.between(0, 5_000), next);
    };
    scheduler.after(this.#prng.between(0, 1_000), next);
  }

  /** Starts no more readers. Running ones stay until the run ends, and a mirror of each prefix joins them. */
  stop(): void {
    this.#stopped = true;
    for (const prefix of new Set(PREFIXES))
      void this.#mirror(this.#prng.pick(this.cluster.nodes), prefix, 0);
  }

  /** The node's process watches a prefix until the run ends. */
  watchOn(node: SimulatedNode, prefix: string): void {
    void this.#watch(node, this.#view("watch", prefix), Infinity, new AbortController().signal);
  }

  isComplete(): boolean {
    return this.#behind().length === 0;
  }

  check(): string[] {
    return [
      ...this.#wrong,
      ...this.#views.flatMap((view) => view.check()),
      ...this.#behind().map(({ view }) => `${view.name} stays behind the table`),
    ];
  }

  #behind(): Follower[] {
    return [...this.#following].filter(({ view, machine }) => machine.alive && !view.isCurrent());
  }

  #view(what: string, prefix: string): PrefixView {
    const view = new PrefixView(what, prefix, this.table, this.cluster.scheduler);
    this.#views.push(view);
    return view;
  }

  /** Lists in small pages with pauses, then watches from the list's cursor. */
  async #list(node: SimulatedNode): Promise<void> {
    if (!isUp(node)) return;
    const { core, machine } = node;
    const view = this.#view("list", LISTED);
    const entries: LogEntry[] = [];
    try {
      let page = { cursor: "", nextPageToken: "" as string | null };
      while (page.nextPageToken !== null) {
        const read = await core.log.reader.list({
          prefix: LISTED,
          limit: 2,
          pageToken: page.nextPageToken,
        });
        entries.push(...read.entries);
        page = read;
        await sleep(machine, this.#prng.between(0, 500));
      }
      this.counts.lists++;
      view.receive({ entries, cursor: page.cursor, synced: true });
      this.#watchInParts(view);
    } catch (error) {
      this.#failed(view, error);
    }
  }

  /** Watches for about 20 s. Each part ends after a random number of batches or a time, or with its node. */
  #watchInParts(view: PrefixView, parts = 8): void {
    const { scheduler, nodes } = this.cluster;
    const leave = new AbortController();
    const node = this.#prng.pick(nodes);
    if (isUp(node)) void this.#watch(node, view, 1 + this.#prng.int(10), leave.signal);
    scheduler.after(this.#prng.between(0, 5_000), () => {
      if (this.#stopped) return;
      leave.abort();
      if (parts > 1) this.#watchInParts(view, parts - 1);
    });
  }

  async #watch(
    { core, machine }: SimulatedNode,
    view: PrefixView,
    batches: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { prefix, cursor } = view;
    if (cursor !== undefined) this.counts.resumptions++;
    const follower = { view, machine };
    this.#following.add(follower);
    signal.addEventListener("abort", () => this.#following.delete(follower));
    try {
      let left = batches;
      for await (const batch of core.log.reader.watchPrefix({ prefix, cursor, signal })) {
        if (signal.aborted) break;
        this.counts.batches++;
        view.receive(batch);
        if (--left <= 0 && !this.#stopped) break;
      }
    } catch (error) {
      if (!signal.aborted) this.#failed(view, error);
    }
    this.#following.delete(follower);
  }

  async #mirror(node: SimulatedNode, prefix: string, staysMs: number): Promise<void> {
    if (!isUp(node)) return;
    const { core, machine } = node;
    const ownView = this.#view("mirror", prefix);
    const view = this.#view("onChange", prefix);
    const follower = { view, machine };
    this.#following.add(follower);
    let mirror: Mirror | null = null;
    /** The copy of an application that applies each change in a slow, async callback. */
    const applied = new Map<string, LogEntry>();
    const onChange = async (changes: readonly MirrorChange[]) => {
      if (mirror !== null) ownView.replace(mirror.values());
      await sleep(machine, CALLBACK_MS[this.counts.mirrorUpdates++ % CALLBACK_MS.length] ?? 0);
      for (const { key, entry, previous } of changes) {
        if (applied.get(key) !== previous) this.#wrong.push(`${view.name}: ${key} is out of order`);
        if (entry === undefined) applied.delete(key);
        else applied.set(key, entry);
      }
      view.replace(applied.values());
    };
    try {
      mirror = await core.log.reader.mirror(prefix, { onChange });
      for (const [key, entry] of mirror) applied.set(key, entry);
      view.replace(applied.values());
      await sleep(machine, staysMs);
      if (this.#stopped) return;
      await mirror.close();
    } catch (error) {
      this.#failed(view, error);
    }
    this.#following.delete(follower);
  }

  /** A cursor expires only after a tombstone was erased. The reader then starts again. */
  #failed(view: PrefixView, error: unknown): void {
    const { code, message } = HedgerowError.from(error);
    if (code === "expired" && this.table.hasFloor) view.restart();
    else if (!EXPECTED.has(code)) this.#wrong.push(`${view.name} ended with ${code}: ${message}`);
  }
}
