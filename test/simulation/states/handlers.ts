import type { KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { REJECTION_CODE, type StepRun, type StepVerb } from "../../kit/histories/step-history.ts";
import { workMsOf } from "../attach/message-workload.ts";
import { observeChains } from "../chains/observe-chains.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";
import type { SkewedCluster } from "./skewed-cluster.ts";

export const PREFIX = "games/";
export const KEYS: readonly string[] = Array.from({ length: 8 }, (_, i) => `${PREFIX}${i}`);
/** Each attempt of this key's alarm throws. */
export const DOOMED_KEY = KEYS.at(-1) as string;
/** The message of each error that a handler throws. */
export const PLANNED_FAILURE = "a planned failure";

/** Shorter than the longest work, so some attempts outlast it. */
const ALARM_TIMEOUT_MS = 3_000;
const ALARM_VERBS: readonly StepVerb[] = ["set", "set", "set", "write", "delete", "throw"];
/** Milliseconds of a handler that hangs. They outlast the timeout of a queued call. */
const HANG_MS = 32_000;
/** No step takes longer from the owner's reading of its clock to the handler, or back: two pauses and a commit. */
const LONGEST_STEP_MS = 35_000;

/** What a message asks for. */
export interface Order {
  readonly id: string;
  readonly verb: StepVerb;
  /** What the message's first handlers do. Troubles end with the faults. Default: none. */
  readonly trouble?: { readonly kind: Trouble; readonly runs: number } | undefined;
}

export type Trouble = "throw" | "crash" | "hang";

interface State {
  writer: string;
}

/** The key's owner, and the machine on which the handler runs. */
interface Host {
  readonly node: SimulatedNode;
  readonly machine: Machine;
  /** Kills the handler's process. Only the trouble "crash" needs it. */
  readonly crash?: () => void;
}

/** The handlers of all nodes and processes, with the log of their calls. They ignore their signals. */
export class LoggingHandlers {
  /** "settling": handlers take no time, and an alarm sets no further one. */
  phase: "random" | "settling" = "random";
  /** Number of deliveries in which a follower has run. */
  chains = 0;
  readonly #runs: { readonly run: StepRun; readonly owner: SimulatedNode }[] = [];
  readonly #hanging = new Set<Host>();
  readonly #prng: Prng;

  constructor(private readonly cluster: Pick<SkewedCluster, "prng" | "scheduler" | "setBackMs">) {
    this.#prng = cluster.prng.fork();
  }

  /** A wall clock that is set back around a step may make its ring seem early, and its new alarm really so. Both are excused. */
  get runs(): StepRun[] {
    return this.#runs.map(({ run, owner }) => {
      const { at } = run;
      const setBackMs = this.cluster.setBackMs(owner, at - LONGEST_STEP_MS, at + LONGEST_STEP_MS);
      return { ...run, setBackMs };
    });
  }

  /** Whether a handler still hangs in a living process, where it holds up its key's other steps. */
  get isHanging(): boolean {
    return this.#hanging.values().some(({ machine }) => machine.alive);
  }

  /** `host` is called at each step. */
  runnerAt(host: (key: string) => Host): KeyStateRunner {
    const handlers = {
      initial: { writer: "" },
      alarmTimeoutMs: ALARM_TIMEOUT_MS,
      onMessage: (state: State, data: Uint8Array, step: KeyStep<null>) => {
        const order = jsonOf(data) as Order;
        const trouble = this.#troubleOf(order);
        const verb = trouble === "throw" ? trouble : order.verb;
        return this.#run(host(step.key), state, step, verb, order.id, trouble);
      },
      onAlarm: (state: State, step: KeyStep<null>) =>
        this.#run(host(step.key), state, step, this.#alarmVerb(step.key)),
    };
    const runner = stepRunnerOf({ keyStates: { [PREFIX]: handlers } });
    return observeChains(runner, () => this.chains++);
  }

  #troubleOf({ id, trouble }: Order): Trouble | undefined {
    if (trouble === undefined || this.phase === "settling") return undefined;
    const earlier = this.#runs.filter(({ run }) => run.message === id);
    return earlier.length < trouble.runs ? trouble.kind : undefined;
  }

  #alarmVerb(key: string): StepVerb {
    if (key === DOOMED_KEY) return "throw";
    return this.phase === "settling" ? "write" : this.#prng.pick(ALARM_VERBS);
  }

  async #run(
    host: Host,
    state: State,
    step: KeyStep<null>,
    verb: StepVerb,
    message?: string,
    trouble?: Trouble,
  ): Promise<string> {
    const { node, machine, crash } = host;
    const prng = this.#prng;
    const id = `run-${this.#runs.length}`;
    const delayMs = prng.pick([0, prng.int(500), prng.int(2_000), prng.int(12_000)]);
    const times = { at: this.cluster.scheduler.now, wallAt: node.machine.wallMicros() / 1e3 };
    const run = { id, key: step.key, message, saw: state.writer, verb, delayMs, ...times };
    this.#runs.push({ run, owner: node });
    if (verb !== "read") state.writer = id;
    if (verb === "set" || verb === "reject" || verb === "throw") step.setAlarm(delayMs);
    if (verb === "cancel") step.cancelAlarm();
    if (verb === "delete") step.delete();
    if (this.phase === "random" && prng.chance(0.5)) await sleep(machine, workMsOf(prng));
    if (trouble === "crash") crash?.();
    if (trouble === "crash" || trouble === "hang") {
      this.#hanging.add(host);
      await sleep(machine, HANG_MS);
      this.#hanging.delete(host);
    }
    if (verb === "reject") throw new Rejected(REJECTION_CODE, id);
    if (verb === "throw") throw new Error(PLANNED_FAILURE);
    return id;
  }
}
