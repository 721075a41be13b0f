import type { KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { actor, method } from "../../../src/portable/actors/actor.ts";
import { checkedPrefixes } from "../../../src/portable/actors/checked-prefixes.ts";
import { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { REJECTION_CODE } from "../../kit/histories/step-history.ts";
import { PLANNED_FAILURE, PREFIX } from "../states/handlers.ts";
import { DIRECT_ID } from "../states/workload.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import type { ChainCall, ChainRun, Order } from "./history.ts";
import { observeChains } from "./observe-chains.ts";

export const PURE_PREFIX = `${PREFIX}pure/`;
export const PLAIN_PREFIX = `${PREFIX}plain/`;
/** Exceeds the limit of a state. */
const LARGE_STATE = "x".repeat(65 * 1024);
const ALARM_WORK_MS = 2;

interface State {
  writer: string;
  dueAt: number | null;
  /** The id of the newest activity, and the run that has started it; "" after its cancellation. */
  activity: string;
  starter: string;
  padding: string;
}

const INITIAL: State = { writer: "", dueAt: null, activity: "", starter: "", padding: "" };

export interface ProcessOptions {
  /** Ends the process. Only the verb `kill` needs it. */
  readonly crash?: () => void;
  /** Whether it lacks the method `added`, as before a rollout. Default false. */
  readonly lacksMethod?: boolean;
  /** Whether it runs only a chain's first call, as the clients of 0.11.0 do. Default false. */
  readonly ignoresFollowers?: boolean;
}

interface Delivery {
  readonly number: number;
  /** Whether the key had a stored state. */
  readonly hasState: boolean;
}

/** A pure and a plain actor with the same handlers, and the log of their runs in all processes. */
export class BusyActors {
  readonly runs: ChainRun[] = [];
  /** Number of deliveries in which a follower has run. */
  chains = 0;
  #deliveries = 0;

  constructor(private readonly cluster: () => SimulatedCluster) {}

  /** The handlers of one process. */
  newRunner({ crash, lacksMethod, ignoresFollowers }: ProcessOptions = {}): KeyStateRunner {
    /** A process runs one delivery of a key at a time. */
    const deliveries = new Map<string, Delivery>();
    const run = (state: State, step: KeyStep, order: Order | null) =>
      this.#run(state, step, order, deliveries.get(step.key) as Delivery, crash);
    const act = method([String], (state: State, step, json) => run(state, step, JSON.parse(json)));
    const actorOf = (prefix: string) =>
      actor({
        prefix,
        pure: prefix === PURE_PREFIX,
        initial: INITIAL,
        methods: { run: act, ...(!lacksMethod && { added: act }) },
        onAlarm: async (state, step) => void (await run(state, step, null)),
        // No process runs attempts. The checker reads the rows, which decide whether one would run.
        activities: { mail: { input: String, run() {} } },
      });
    const actors = [PURE_PREFIX, PLAIN_PREFIX].map(actorOf);
    const runner = new KeyStateRunner(checkedPrefixes("", { actors }), {
      node: () => null,
      clock: { now: () => this.cluster().scheduler.now, wallMicros: () => 0 },
      random: { id: () => this.cluster().prng.id() },
      logger: silentLogger,
    });
    const deliver = runner.run.bind(runner);
    runner.run = (request, context) => {
      deliveries.set(context.key, { number: this.#deliveries++, hasState: request.state !== null });
      return deliver(ignoresFollowers ? { ...request, followers: [] } : request, context);
    };
    return observeChains(runner, () => this.chains++);
  }

  /** Logs a direct write. Returns its id, and the state to write. */
  beginPut({ name: call, key }: ChainCall): { id: string; value: string } {
    const id = `${DIRECT_ID}${this.runs.length}`;
    this.runs.push({
      ...{ id, key, call, verb: "put", delivery: this.#deliveries++, isPure: false },
      ...{ saw: "", dueAt: null, starter: "", at: this.cluster().scheduler.now, wallAt: 0 },
    });
    return { id, value: JSON.stringify({ ...INITIAL, writer: id }) };
  }

  async #run(
    state: State,
    step: KeyStep,
    order: Order | null,
    delivery: Delivery,
    crash: (() => void) | undefined,
  ): Promise<string> {
    const { scheduler } = this.cluster();
    const { name: call = null, delayMs = 0, workMs = ALARM_WORK_MS, replyBytes = 0 } = order ?? {};
    // The deletion of a key without a stored state would leave no commit for the checker.
    const verb =
      order === null || (order.verb === "delete" && !delivery.hasState) ? "write" : order.verb;
    const [id, key, wallAt] = [`run-${this.runs.length}`, step.key, step.time.getTime()];
    this.runs.push({
      ...{ id, key, call, verb, delivery: delivery.number, isPure: key.startsWith(PURE_PREFIX) },
      ...{ saw: state.writer, dueAt: state.dueAt, starter: state.starter },
      ...{ at: scheduler.now, wallAt },
    });
    if (verb !== "read") state.writer = id;
    if (order === null) state.dueAt = null;
    if (verb === "set") {
      state.dueAt = wallAt + delayMs;
      step.setAlarmAt(new Date(state.dueAt));
    }
    if (verb === "start") Object.assign(state, { activity: step.start("mail", id), starter: id });
    if (verb === "cancel") {
      step.cancel(state.activity);
      Object.assign(state, { activity: "", starter: "" });
    }
    if (verb === "delete") step.delete();
    if (verb === "largeState") state.padding = LARGE_STATE;
    if (workMs > 0) await new Promise<void>((resolve) => scheduler.after(workMs, resolve));
    if (verb === "reject") throw new Rejected(REJECTION_CODE, id);
    if (verb === "throw") throw new Error(`${PLANNED_FAILURE} of ${id}`);
    if (verb !== "kill") return id.padEnd(replyBytes);
    crash?.();
    return await new Promise(() => {});
  }
}
