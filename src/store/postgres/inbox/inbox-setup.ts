import { messageOf } from "../../../errors.ts";
import type { Logger } from "../../../observe/logger.ts";
import { outsideTraces } from "../../../observe/trace-context.ts";
import { sleep } from "../../../runtime/operation.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../calls.ts";
import type { InboxProblem } from "../../inbox-admin-ports.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { schemaTransaction } from "../schema/ddl.ts";
import { TABLE_WAIT_MS } from "../schema/order-ddl.ts";
import type { Tables } from "../schema/tables.ts";
import { findInboxGaps, type InboxGap, type WantedFunctions } from "./inbox-plan.ts";

/** Maximum milliseconds of one attempt, and so of the delay of a node's start. */
const ATTEMPT_MS = 5_000;
/** Milliseconds between attempts while a caller cannot queue calls. An administrator may create its role at any time. */
const RETRY_MS = 10_000;
/** The first round creates the functions, and the second their grants. */
const ROUNDS = 2;

interface InboxSetupOptions extends Omit<WantedFunctions, "implied"> {
  readonly tables: Tables;
  readonly reads: ConnectionLane;
  /** Opens a connection beside the node's own, which must not wait behind another node's change of the schema. */
  readonly openLane: () => ConnectionLane;
  readonly logger: Logger;
  /** Aborts when the store closes. */
  readonly closed: AbortSignal;
}

/** Creates the inbox, its functions and their grants for a node. A failure is logged, and never stops the node. */
export class InboxSetup {
  readonly #implied = new Set<string>();
  /** The error of each statement that has failed in the last attempt. */
  readonly #failures = new Map<string, string>();
  #logged = new Set<string>();
  #lastAttempt: Promise<unknown> = Promise.resolve();
  #isRetrying = false;

  constructor(private readonly options: InboxSetupOptions) {}

  /** Makes one attempt, and further ones in the background until no caller lacks anything. Never rejects. */
  async start(): Promise<void> {
    if (await this.#attemptInTurn()) return;
    if (!this.#isRetrying) void outsideTraces(() => this.#keepRetrying());
  }

  /** Also creates the functions of these prefixes, without grants. Never rejects. */
  async add(prefixes: readonly string[]): Promise<void> {
    const added = prefixes.filter((prefix) => !this.#implied.has(prefix));
    for (const prefix of added) this.#implied.add(prefix);
    await (added.length > 0 ? this.start() : this.#lastAttempt);
  }

  /** Reads the catalog, and changes nothing. */
  async findProblems(call: CallOptions): Promise<InboxProblem[]> {
    const rest = timeLeft(this.options.reads.runtime.clock, call);
    return this.#problemsOf(await this.#findGaps(rest));
  }

  async #keepRetrying(): Promise<void> {
    const { reads, closed } = this.options;
    this.#isRetrying = true;
    do
      await sleep(reads.runtime.clock, RETRY_MS, closed).catch(() => {}); // the loop checks the signal
    while (!closed.aborted && !(await this.#attemptInTurn()));
    this.#isRetrying = false;
  }

  #attemptInTurn(): Promise<boolean> {
    const attempt = this.#lastAttempt.then(() => this.#attempt());
    this.#lastAttempt = attempt;
    return attempt;
  }

  /** Returns whether no further attempt is needed. */
  async #attempt(): Promise<boolean> {
    const { reads, closed } = this.options;
    const rest = timeLeft(reads.runtime.clock, { timeoutMs: ATTEMPT_MS, signal: closed });
    this.#failures.clear();
    try {
      let gaps = await this.#findGaps(rest);
      for (let round = 0; round < ROUNDS && (await this.#close(gaps, rest)); round++)
        gaps = await this.#findGaps(rest);
      const problems = this.#problemsOf(gaps);
      this.#log(problems.map(({ problem, fix }) => `${problem}: ${fix}`));
      return this.#failures.size === 0 && problems.every(({ isWarning }) => isWarning);
    } catch (error) {
      if (!closed.aborted)
        this.#log([`cannot check the functions of queued calls: ${messageOf(error)}`]);
      return false;
    }
  }

  /** Runs each statement in a transaction of its own, so one failure does not undo the others. Returns whether any has run. */
  async #close(gaps: readonly InboxGap[], rest: () => CallOptions): Promise<boolean> {
    const all = new Set(gaps.flatMap(({ statement }) => statement ?? []));
    const statements = [...all].filter((statement) => !this.#failures.has(statement));
    if (statements.length === 0) return false;
    const lane = this.options.openLane();
    try {
      for (const statement of statements) {
        // Callers would queue behind a statement that waits for the table's lock.
        const script = schemaTransaction([`SET LOCAL lock_timeout = ${TABLE_WAIT_MS}`, statement]);
        await lane
          .runScript("set up queued calls", rest(), script)
          .catch((error: unknown) => this.#failures.set(statement, messageOf(error)));
      }
    } finally {
      await lane.close();
    }
    return true;
  }

  #findGaps(rest: () => CallOptions): Promise<InboxGap[]> {
    const { reads, tables } = this.options;
    return findInboxGaps(reads, tables, { ...this.options, implied: this.#implied }, rest);
  }

  #problemsOf(gaps: readonly InboxGap[]): InboxProblem[] {
    return gaps.flatMap(({ report, statement }) => {
      const failure = statement === null ? undefined : this.#failures.get(statement);
      if (failure === undefined) return report ?? [];
      const { problem = "the inbox is not fully set up", isWarning = true } = report ?? {};
      // The statement's own errors end with their fix.
      const own = /says "hedgerow: (.*)" \(SQLSTATE/.exec(failure)?.[1];
      return { problem, fix: own ?? failure, isWarning };
    });
  }

  /** Logs each line once for as long as its problem lasts. */
  #log(lines: readonly string[]): void {
    for (const line of lines) if (!this.#logged.has(line)) this.options.logger.warn(line);
    this.#logged = new Set(lines);
  }
}
