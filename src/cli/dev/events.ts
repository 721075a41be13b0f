import { messageOf } from "../../errors.ts";
import { oneLine } from "../../observe/format.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { LocalNode } from "./local-node.ts";
import type { PutCheck } from "./put-check.ts";
import type { NodeRow, NodeState } from "./node-row.ts";
import type { DevView } from "./view.ts";

/** Events of nodes that do not serve. */
const EVENTS: Readonly<Partial<Record<NodeState, string>>> = {
  paused: "was paused: its connections stay open",
  "cut off": "was cut off from its peers and the store",
  silent: "does not answer",
  stopping: "stops and hands over",
};

/** Describes the changes between two polls of the nodes. */
export class NodeEvents {
  #states = new Map<number, NodeState>();
  /** Nodes whose return to `ready` is an event. */
  readonly #missed = new Set<number>();

  observe(rows: readonly NodeRow[]): string[] {
    const before = this.#states;
    this.#states = new Map(rows.map(({ node, state }) => [node, state]));
    return rows
      .filter(({ node, state }) => before.get(node) !== state)
      .flatMap((row) => this.#change(row) ?? []);
  }

  #change({ node, state, note }: NodeRow): string | null {
    if (state === "ready") return this.#missed.delete(node) ? `node ${node} is ready again` : null;
    const death = note.startsWith("SIGKILL") ? "was killed" : `died: ${oneLine(note)}`;
    const event = state === "dead" ? death : EVENTS[state];
    if (event === undefined) return null;
    this.#missed.add(node);
    return `node ${node} ${event}`;
  }
}

interface Takeover {
  /** Number of the new leader. */
  readonly node: number;
  /** Milliseconds since the problem of the former leader began. */
  readonly afterMs: number;
}

/** Detects a new leader, and measures the time without a leader. */
export class LeaderTracker {
  #leader: { readonly node: number; readonly token: string } | null = null;
  #lostAt: number | null = null;

  /** Number of the leader; null: no node leads. */
  get leader(): number | null {
    return this.#lostAt === null ? (this.#leader?.node ?? null) : null;
  }

  /** `failingSince` returns when a node's problem began, which is earlier than the poll that shows the problem. */
  observe(
    rows: readonly NodeRow[],
    now: number,
    failingSince: (node: number) => number | null,
  ): Takeover | null {
    const before = this.#leader;
    // A leader that was cut off may still believe in its lease. The newest leader has the highest fencing token.
    const [leading] = rows
      .filter(({ role, state }) => role === "leader" && state === "ready")
      .toSorted((a, b) => Number(b.token) - Number(a.token));
    const lostAt = this.#lostAt ?? (before && failingSince(before.node)) ?? now;
    if (leading === undefined) {
      if (before !== null) this.#lostAt = lostAt;
      return null;
    }
    this.#lostAt = null;
    this.#leader = leading;
    if (before === null || leading.token === before.token) return null;
    return { node: leading.node, afterMs: now - lostAt };
  }
}

/** An event with its time. */
export interface ReportedEvent {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly text: string;
}

/** Maximum events on the dashboard. */
const MAX_LATEST = 5;
/**
 * A log line that warns of differing handlers, known by its fix. Most other warnings follow from the faults that the user
 * causes on purpose.
 */
const SECOND_SERVICE_WARNING = /^\S+ WARN +(.* with --lock-name.*)$/;

/** Reports each event of the local cluster in a line with its time. */
export class EventReporter {
  readonly #changes = new NodeEvents();
  readonly #leadership = new LeaderTracker();
  /** Checks the puts after a takeover; null: `dev` writes nothing. */
  puts: PutCheck | null = null;
  /** The latest events, newest first. */
  latest: readonly ReportedEvent[] = [];

  /** `stop` ends reads in progress. */
  constructor(
    private readonly clock: Clock,
    private readonly nodes: readonly LocalNode[],
    private readonly view: DevView,
    private readonly stop: AbortSignal,
  ) {
    for (const node of nodes) {
      node.onLogLine = (line) => {
        const [, warning] = SECOND_SERVICE_WARNING.exec(line) ?? [];
        if (warning !== undefined) this.report(`node ${node.planned.number} warns: ${warning}`);
      };
    }
  }

  get leader(): number | null {
    return this.#leadership.leader;
  }

  readonly report = (event: string): void => {
    const time = new Date(this.#keep(event)).toTimeString().slice(0, "HH:MM:SS".length);
    this.view.say(`${time}  ${event}\n`);
  };

  observe(rows: readonly NodeRow[]): void {
    // Without a live table, the view prints a line for each change.
    const report = this.view.isLive ? this.report : (event: string) => this.#keep(event);
    for (const change of this.#changes.observe(rows)) report(change);
    const failingSince = (number: number) =>
      this.nodes.find(({ planned }) => planned.number === number)?.failingSince ?? null;
    const takeover = this.#leadership.observe(rows, this.clock.now(), failingSince);
    if (takeover !== null) void this.#reportTakeover(takeover);
  }

  /** Keeps the event for the dashboard. Returns its time. */
  #keep(text: string): number {
    const at = this.clock.wallMicros() / 1e3;
    this.latest = [{ at, text }, ...this.latest].slice(0, MAX_LATEST);
    return at;
  }

  async #reportTakeover({ node, afterMs }: Takeover): Promise<void> {
    const event = `node ${node} took over after ${(afterMs / 1e3).toFixed(1)} s`;
    if (this.puts === null) return this.report(event);
    try {
      this.report(`${event}; ${await this.puts.check(node)}`);
    } catch (error) {
      if (!this.stop.aborted) this.report(`${event}; no put was read: ${messageOf(error)}`);
    }
  }
}
