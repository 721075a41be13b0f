import type { KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { checkedPrefixes } from "../../../src/portable/actors/checked-prefixes.ts";
import { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import { REJECTION_CODE } from "../../kit/histories/step-history.ts";
import { PLANNED_FAILURE, PREFIX } from "../states/handlers.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import type { ChainCall, ChainRun } from "./history.ts";
import { observeChains } from "./observe-chains.ts";

export const PURE_PREFIX = `${PREFIX}pure/`;
export const PLAIN_PREFIX = `${PREFIX}plain/`;
/** Maximum milliseconds of a handler. Some chains reach their bound in time. */
const MAX_WORK_MS = 6;

export type Order = Pick<ChainCall, "name" | "verb" | "delayMs">;

interface State {
  writer: string;
  dueAt: number | null;
}

/** A pure and a plain actor with the same handlers, and the log of their runs in all processes. */
export class BusyActors {
  readonly runs: ChainRun[] = [];
  /** Number of deliveries in which a follower has run. */
  chains = 0;
  #deliveries = 0;

  constructor(private readonly cluster: () => SimulatedCluster) {}

  /** The handlers of one process. `crash` ends it. */
  newRunner(crash?: () => void): KeyStateRunner {
    /** A process runs one delivery of a key at a time. */
    const deliveries = new Map<string, number>();
    const run = (state: State, step: KeyStep<null>, order: Order | null) =>
      this.#run(state, step, order, deliveries.get(step.key) as number, crash);
    const handlers = {
      initial: { writer: "", dueAt: null },
      onMessage: (state: State, data: Uint8Array, step: KeyStep<null>) =>
        run(state, step, jsonOf(data) as Order),
      onAlarm: (state: State, step: KeyStep<null>) => run(state, step, null),
    };
    const keyStates = { [PURE_PREFIX]: { ...handlers, pure: true }, [PLAIN_PREFIX]: handlers };
    const runner = new KeyStateRunner(checkedPrefixes("", { keyStates }), {
      node: () => null,
      clock: { now: () => this.cluster().scheduler.now, wallMicros: () => 0 },
      random: { id: () => "" },
      logger: silentLogger,
    });
    const deliver = runner.run.bind(runner);
    runner.run = (request, context) => {
      deliveries.set(context.key, this.#deliveries++);
      return deliver(request, context);
    };
    return observeChains(runner, () => this.chains++);
  }

  async #run(
    state: State,
    step: KeyStep<null>,
    order: Order | null,
    delivery: number,
    crash: (() => void) | undefined,
  ): Promise<string> {
    const { scheduler, prng } = this.cluster();
    const { name: call = null, verb = "write", delayMs = 0 } = order ?? {};
    const [id, key, wallAt] = [`run-${this.runs.length}`, step.key, step.time.getTime()];
    this.runs.push({
      ...{ id, key, call, verb, delivery, isPure: key.startsWith(PURE_PREFIX) },
      ...{ saw: state.writer, dueAt: state.dueAt, at: scheduler.now, wallAt },
    });
    if (verb !== "read") state.writer = id;
    if (order === null) state.dueAt = null;
    if (verb === "set") {
      state.dueAt = wallAt + delayMs;
      step.setAlarmAt(new Date(state.dueAt));
    }
    if (prng.chance(0.5))
      await new Promise<void>((resolve) => scheduler.after(prng.between(0, MAX_WORK_MS), resolve));
    if (verb === "reject") throw new Rejected(REJECTION_CODE, id);
    if (verb === "throw") throw new Error(`${PLANNED_FAILURE} of ${id}`);
    if (verb !== "kill") return id;
    crash?.();
    return await new Promise(() => {});
  }
}
