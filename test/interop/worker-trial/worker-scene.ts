import { atEnd } from "../../kit/at-end.ts";
import { BINARY, type Node } from "../../process/processes.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import type { Service } from "../attach-trial/pod.ts";
import { BalancedCluster, type BalancedClusterOptions } from "../balanced-cluster.ts";
import { InboxLoad } from "../inbox-trial/inbox-load.ts";
import { InboxScene } from "../inbox-trial/inbox-scene.ts";
import type { Line } from "../ledger-trial/checks.ts";
import { PREFIX as LEDGERS } from "../ledger-trial/drivers.ts";
import { LedgerCalls } from "../ledger-trial/ledger-calls.ts";
import { LedgerLoad } from "../ledger-trial/ledger-load.ts";
import { finishLedgers } from "../ledger-trial/ledger-scene.ts";
import type { StepDefect } from "../state-trial/control-node.ts";
import { BRIEF_PREFIXES, PREFIX as GAMES } from "../state-trial/drivers.ts";
import { StateTrial } from "../state-trial/state-trial.ts";
import { stepCounts } from "../state-trial/step-counts.ts";
import { StepLoad } from "../state-trial/step-load.ts";
import { type Commands, WorkerService } from "./worker-service.ts";

export const LEASE_MS = 3_000;
const CONTROL_NODE = `${import.meta.dir}/../state-trial/control-node.ts`;
const GAME_PREFIXES = [GAMES, ...BRIEF_PREFIXES];
const TOKENS = {
  operator: "operator-0123456789abcdef",
  games: "games-0123456789abcdef",
  ledgers: "ledgers-0123456789abcdef",
} as const;
const TOKEN_LINES = [
  `rw ${TOKENS.operator}`,
  `scope games ${TOKENS.games} ${GAME_PREFIXES.map((prefix) => `rw:${prefix}*`).join(" ")}`,
  `scope ledgers ${TOKENS.ledgers} rw:${LEDGERS}*`,
];
const FLAGS = [
  ...["--workers", "--shards", "31"],
  ...[...GAME_PREFIXES, LEDGERS].flatMap((prefix) => ["--state-prefix", prefix]),
];
/** Longer than a takeover, so some alarms sleep through each fault. */
const MAX_DELAY_MS = 5_000;
/** The loads are light, since a call that times out on a busy machine would look like the work of a planned stop. */
const LEDGER_PAUSE_MS = 4_000;
const STEP_TICK_MS = 250;

export interface WorkerSceneOptions extends Pick<BalancedClusterOptions, "proxy"> {
  /** The drivers of state-trial/DRIVER.md. */
  readonly games: Commands;
  /** The drivers of ledger-trial/DRIVER.md. */
  readonly ledgers: Commands;
  /** The defect of the first three nodes. */
  readonly defect?: StepDefect;
}

/**
 * Two services with scoped tokens on three nodes behind a proxy. The games have plain states with alarms. The ledgers are
 * typed actors with ids, named alarms and queued calls. All processes end with the test.
 */
export class WorkerScene {
  readonly ledgerCalls: LedgerCalls;
  readonly games: WorkerService;
  readonly ledgers: WorkerService;

  private constructor(
    readonly balanced: BalancedCluster,
    readonly trial: StateTrial,
    private readonly inbox: InboxScene,
    private readonly prng: Prng,
  ) {
    const balancer = new URL(balanced.url).host;
    this.ledgerCalls = new LedgerCalls(inbox.group, prng.fork(), true);
    this.games = new WorkerService(trial, balancer, TOKENS.games, async (sender) => {
      const { text } = await trial.calls.send(sender, trial.newKey(), { verb: "write" });
      return text;
    });
    this.ledgers = new WorkerService(inbox.group, balancer, TOKENS.ledgers, async () => {
      const call = this.ledgerCalls.add(`probe-${this.ledgerCalls.calls.length}`);
      await this.ledgerCalls.untilResult(call);
      return call.results[0]?.stepId;
    });
  }

  /** Returns when each worker has run a step. */
  static async start(options: WorkerSceneOptions, prng: Prng): Promise<WorkerScene> {
    const { defect, proxy = "haproxy" } = options;
    const inbox = await InboxScene.start();
    const env = { HEDGEROW_CLIENT_TOKENS: TOKEN_LINES.join("\n"), TEST_DEFECT: defect ?? "" };
    const balanced = await BalancedCluster.start({
      proxy,
      flags: FLAGS,
      lease: `${LEASE_MS}ms`,
      store: { flags: ["--store", `${inbox.postgres.url}?schema=hedgerow`], env },
      binary: defect ? CONTROL_NODE : BINARY,
      placeFields: () => ({ token: TOKENS.operator, within: defect ? [process.execPath] : [] }),
    });
    atEnd(() => balanced[Symbol.asyncDispose]());
    const trial = new StateTrial([]);
    atEnd(() => trial[Symbol.asyncDispose]());
    for (const group of [trial, inbox.group]) group.sharedNodes = balanced.cluster.nodes;
    const scene = new WorkerScene(balanced, trial, inbox, prng);
    await trial.watched();
    await Promise.all([scene.games.start(options.games), scene.ledgers.start(options.ledgers)]);
    await scene.recovered();
    return scene;
  }

  get services(): readonly WorkerService[] {
    return [this.games, this.ledgers];
  }

  /** The nodes and workers that run. */
  get processes(): readonly (Node | Service)[] {
    return [...this.trial.nodes, ...this.trial.serving, ...this.inbox.group.serving];
  }

  get report(): string {
    return [this.trial.report, ...this.inbox.group.serving.map(({ report }) => report)].join("\n");
  }

  /** Makes messages, direct writes, calls with ids and queued calls while `run` runs. */
  async underLoad<T>(run: () => Promise<T>): Promise<T> {
    const { prng } = this;
    const loads = new AsyncDisposableStack();
    loads.use(new LedgerLoad(this.ledgerCalls, prng.fork(), LEDGER_PAUSE_MS));
    loads.use(new InboxLoad(this.inbox.team, prng.fork()));
    loads.use(new StepLoad(this.trial, prng.fork(), MAX_DELAY_MS, STEP_TICK_MS));
    const result = run();
    // Bun would print neither of two errors as a `SuppressedError`.
    const stopped = Promise.allSettled([result]).then(() => loads.disposeAsync());
    await Promise.allSettled([stopped]);
    return (await Promise.all([result, stopped]))[0];
  }

  /** Waits until the nodes agree, and each worker has run a new step. */
  async recovered(): Promise<void> {
    await this.balanced.cluster.settled();
    await Promise.all(this.services.map((service) => service.untilAllServe()));
  }

  /** Waits for all calls and alarms. Returns the broken promises, and the numbers of the history's events. Stop the load first. */
  async finish() {
    const isCall = ({ subject }: Line) => /^c\d+$/.test(subject);
    const queued = await this.inbox.finish((line) => !isCall(line));
    const [games, ledgers] = await Promise.all([
      this.trial.finish(),
      finishLedgers(this.inbox.group, this.ledgerCalls, isCall),
    ]);
    const labels = new Set(ledgers.calls.map(({ label }) => label));
    const lines = [...ledgers.ledgers.values()].flat();
    const counts = {
      ...stepCounts(games),
      "calls with an id": lines.filter(({ subject }) => labels.has(subject)).length,
      "repeated ids": ledgers.calls.filter(({ results }) => results.length > 1).length,
      "named alarms": lines.filter(({ subject }) => !labels.has(subject)).length,
      "queued calls": [...queued.ledgers.values()].flat().length,
    };
    return { counts, violations: [games, ledgers, queued].flatMap((each) => each.violations) };
  }
}
