import { HedgerowError, messageOf } from "../../errors.ts";
import { sleep } from "../../runtime/operation.ts";
import { readStatus } from "../client.ts";
import type { CliContext } from "../context.ts";
import type { ControlServer } from "./control-server.ts";
import { Controls, KEYS_LINE } from "./controls.ts";
import { EventReporter, type ReportedEvent } from "./events.ts";
import type { LocalNode } from "./local-node.ts";
import { PutCheck } from "./put-check.ts";
import { httpUrl, type NodeRow, nodeRow } from "./node-row.ts";
import { type DevView, introduction } from "./view.ts";

const POLL_INTERVAL_MS = 250;
/** A node without a response within this time is shown as silent. */
const ASK_TIMEOUT_MS = 1_000;

interface SessionOptions {
  readonly view: DevView;
  /** Server for the buttons of the dashboards. */
  readonly control: ControlServer;
  /** Whether the nodes have no store, and so no leader. */
  readonly leaderless: boolean;
  /** Whether each node expects an attached process, as with `--attach`. */
  readonly attach: boolean;
  /** Whether the attached processes are workers. */
  readonly workers: boolean;
  readonly removesOld: boolean;
  /** Whether only this cluster uses the database. Then `dev` may write a key to check the database. */
  readonly ownsStore: boolean;
}

/**
 * Shows a local cluster until a signal or the key `q`. At a terminal, handles keys, and writes and checks a log key.
 *
 * `Controls` turns keys into actions on the `LocalNode`s, and `EventReporter` reports their effects. `PutCheck` checks
 * that no acknowledged write is lost meanwhile.
 */
export class DevSession {
  readonly #quit = new AbortController();
  readonly #stop: AbortSignal;
  readonly #reporter: EventReporter;
  #releaseKeys: (() => void) | null = null;
  rows: readonly NodeRow[] = [];

  constructor(
    private readonly context: CliContext,
    readonly nodes: readonly LocalNode[],
    private readonly options: SessionOptions,
  ) {
    const { view, control } = options;
    this.#stop = AbortSignal.any([context.stop, this.#quit.signal]);
    this.#reporter = new EventReporter(context.runtime.clock, nodes, view, this.#stop);
    control.cluster = this;
  }

  get events(): readonly ReportedEvent[] {
    return this.#reporter.latest;
  }

  /** Stops the nodes at the end. Throws `unavailable` if a node does not start, or if all have died. */
  async run(): Promise<void> {
    const { view, leaderless } = this.options;
    let failed: NodeRow | null = null;
    try {
      failed = await this.#watch();
    } finally {
      this.#quit.abort();
      this.#releaseKeys?.(); // Ctrl-C is a signal again, which ends a stop that hangs
      view.setFooter("");
      await Promise.all(this.nodes.map((node) => node.stop()));
      const rows = this.nodes.map((node) => nodeRow(node, null, leaderless));
      view.update(rows, failed?.note);
      if (failed === null) this.#reporter.observe(rows);
    }
    if (failed !== null) {
      throw new HedgerowError("unavailable", `node ${failed.node} did not start: ${failed.note}`);
    }
  }

  /** Polls the nodes until the end. Returns the row of a node that dies before all are ready, otherwise null. */
  async #watch(): Promise<NodeRow | null> {
    let isUp = false;
    while (!this.#stop.aborted) {
      const rows = await Promise.all(this.nodes.map((node) => this.#poll(node)));
      if (this.#stop.aborted) return null;
      const dead = rows.filter((row) => row.state === "dead");
      if (!isUp && dead[0] !== undefined) return dead[0];
      this.rows = rows;
      this.options.view.update(rows);
      this.#reporter.observe(rows);
      // Only keys can restart nodes.
      if (dead.length === rows.length && this.#releaseKeys === null)
        throw new HedgerowError("unavailable", "all nodes have died");
      if (!isUp && rows.every((row) => row.state === "ready" && row.members === rows.length)) {
        isUp = true;
        this.#introduce();
      }
      // The loop checks the signal.
      await sleep(this.context.runtime.clock, POLL_INTERVAL_MS, this.#stop).catch(() => {});
    }
    return null;
  }

  async #poll(node: LocalNode): Promise<NodeRow> {
    const isSilent = node.exit !== null || node.isPaused;
    const context = { ...this.context, stop: this.#stop };
    const choice = { server: [httpUrl(node.planned)] };
    const status = isSilent ? null : await readStatus(context, choice, ASK_TIMEOUT_MS);
    if (status !== null) node.hasAnswered = true;
    return nodeRow(node, status, this.options.leaderless);
  }

  /** Called once, when all nodes are ready and know each other. */
  #introduce(): void {
    const { view, ownsStore } = this.options;
    const planned = this.nodes.map((node) => node.planned);
    view.say(introduction(planned, this.options));
    if (!view.isLive) return;
    if (ownsStore) this.#startPuts(planned.map(httpUrl));
    const controls = new Controls(this.nodes, this.#reporter, view, () => this.#quit.abort());
    this.#releaseKeys = this.context.takeKeys((typed) => controls.take(typed));
    if (this.#releaseKeys !== null) view.setFooter(KEYS_LINE);
  }

  #startPuts(urls: readonly string[]): void {
    const puts = new PutCheck(this.context.runtime, urls, this.options.removesOld, this.#stop);
    this.#reporter.puts = puts;
    puts.run().catch((error: unknown) => {
      if (this.#stop.aborted) return;
      this.#reporter.report(`no more puts are checked: ${messageOf(error)}`);
    });
  }
}
