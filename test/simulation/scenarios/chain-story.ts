// One actor whose calls form chains, in the library, in sidecars or in workers.
import type { KeyStep } from "../../../src/api/key-states.ts";
import type { KeySteps } from "../../../src/actors/steps/key-steps.ts";
import type { StepMetrics } from "../../../src/actors/steps/step-metrics.ts";
import { HedgerowError, Rejected } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { DEFAULT_STREAM_LIMITS } from "../../../src/peers/link/limits.ts";
import { actor, method } from "../../../src/portable/actors/actor.ts";
import { checkedPrefixes } from "../../../src/portable/actors/checked-prefixes.ts";
import { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { PlainProcess } from "../states/plain-process.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { KEY, PREFIX } from "./step-story.ts";

export const DEPLOYMENTS = ["the library", "sidecars", "workers"] as const;
export type Deployment = (typeof DEPLOYMENTS)[number];
export const MAX_REPLY_BYTES = 128 * 1024;

export interface Counter {
  count: number;
  rings: number;
  activity: string;
}

export interface Call {
  /** What the method does, such as "add alarm:500". See `ChainStory.#act`. */
  readonly words: string;
  /** Default: "run". */
  readonly method?: string;
  readonly id?: string;
  readonly timeoutMs?: number;
  /** The call then comes from the owner, since the simulated network passes on no cancellation. */
  readonly signal?: AbortSignal;
}

/** A call that has begun. */
export interface OpenCall {
  /** The reply, the code and text of a rejection, or the code of another error; undefined while it waits. */
  end?: unknown;
  /** The error's message. */
  message?: string;
}

/** Two nodes. The calls come from the one that does not own the key at first. */
export class ChainStory extends WorkerStory {
  /** The words of each run of a method, and "alarm" for each attempt of the alarm. */
  readonly runs: string[] = [];
  /** The count that each of these has got. */
  readonly seen: number[] = [];
  /** The number of calls that each delivery has run, since the last `hold`. */
  readonly lengths: number[] = [];
  /** Number of the processes that the word "kill" has ended. */
  kills = 0;
  /** Called for the word "hook". */
  hook: (step: KeyStep) => unknown = () => {};
  readonly sender: SimulatedNode;
  /** Milliseconds that each delivery takes besides its handlers. */
  tripMs = 0;
  #held = Promise.withResolvers<void>();

  constructor(
    readonly deployment: Deployment,
    private readonly pure = true,
  ) {
    const config = { limits: { ...DEFAULT_STREAM_LIMITS, maxMessageBytes: MAX_REPLY_BYTES } };
    const has = (wanted: Deployment) => () => deployment === wanted;
    super({ nodes: 0, workers: has("workers"), attach: has("sidecars") }, config);
    if (deployment === "the library")
      Object.assign(config, { stepRunner: this.#runnerOf(() => {}) });
    const nodes = ["10.0.0.1:8080", "10.0.0.2:8080"].map((address) => this.cluster.add(address));
    this.settledLeader();
    for (const node of nodes) this.addProcess(node);
    this.pass(2_000);
    this.sender = nodes.find((node) => node !== this.owner) as SimulatedNode;
    this.call("");
    this.pass(100);
  }

  get owner(): SimulatedNode {
    return this.ownerOf(KEY);
  }

  get metrics(): StepMetrics {
    // biome-ignore lint/complexity/useLiteralKeys: the field is private
    return (this.owner.core.keySteps as KeySteps)["options"].metrics;
  }

  get counter(): Counter | null {
    return this.read(KEY);
  }

  /** The counts of the key's versions, oldest first. */
  get versions(): number[] {
    const entries = this.value(this.sender.core.log.get(KEY, { limit: -1 }));
    return entries.map(({ value }) => (JSON.parse(value) as Counter).count).sort((a, b) => a - b);
  }

  /** Adds a worker with this home, or a process at this sidecar. */
  addProcess(node: SimulatedNode, methods?: readonly string[]): void {
    if (this.deployment === "workers")
      this.addWorker((worker) => this.#runnerOf(() => worker.crash(), methods), { home: node });
    if (this.deployment !== "sidecars") return;
    const steps = this.#runnerOf(() => process.crash(), methods);
    const process: PlainProcess = new PlainProcess(this.cluster, node, { steps });
    this.value(process.member.start());
  }

  /** Begins a call, and passes the time in which it reaches the owner. */
  call(given: string | Call): OpenCall {
    const {
      words,
      method = "run",
      ...options
    } = typeof given === "string" ? { words: given } : given;
    const message = JSON.stringify({ method, args: [words] });
    const call: OpenCall = {};
    const end = (value: unknown, message?: string) => Object.assign(call, { end: value, message });
    const from = options.signal ? this.owner : this.sender;
    this.start(KEY, message, { from, timeoutMs: 30_000, ...options }).then(
      (reply) => end(JSON.parse(reply)),
      (thrown: unknown) => {
        const { code, rejection, message } = HedgerowError.from(thrown);
        end(rejection ? `${rejection.code} ${rejection.text}` : code, message);
      },
    );
    this.pass(5);
    return call;
  }

  /** Keeps the key's turn until `release`, so the next calls wait for it. Forgets the earlier runs. */
  hold(): void {
    this.#held = Promise.withResolvers();
    this.call({ method: "hold", words: "hold" });
    this.until("the key is held", 10_000, () => this.runs.at(-1) === "hold");
    for (const list of [this.runs, this.seen, this.lengths]) list.length = 0;
  }

  release(): void {
    this.#held.resolve();
  }

  /** Lets these calls wait together, and begins their chain. */
  begin(...calls: (string | Call)[]): OpenCall[] {
    this.hold();
    const open = calls.map((call) => this.call(call));
    this.release();
    return open;
  }

  /** Passes time until these calls have ended. */
  endsOf(calls: readonly OpenCall[]): unknown[] {
    this.until("the calls end", 60_000, () => calls.every((call) => "end" in call));
    return calls.map(({ end }) => end);
  }

  chain(...calls: (string | Call)[]): unknown[] {
    return this.endsOf(this.begin(...calls));
  }

  #runnerOf(crash: () => void, names: readonly string[] = ["run", "other"]): KeyStateRunner {
    const act = method([String], (counter: Counter, step, words) =>
      this.#act(counter, step, words, crash),
    );
    const declared = actor({
      prefix: PREFIX,
      pure: this.pure,
      initial: { count: 0, rings: 0, activity: "" },
      methods: Object.fromEntries(["hold", ...names].map((name) => [name, act])),
      onAlarm: (counter) => {
        this.#record("alarm", counter);
        counter.rings++;
      },
      activities: { mail: { run: () => {} } },
    });
    const { scheduler, prng } = this.cluster;
    const runner = new KeyStateRunner(checkedPrefixes("", { actors: [declared] }), {
      node: () => null,
      clock: { now: () => scheduler.now, wallMicros: () => 0 },
      random: prng.fork(),
      logger: silentLogger,
    });
    const run = runner.run.bind(runner);
    runner.run = async (request, context) => {
      const isHold = request.data !== null && Buffer.from(request.data).includes('"hold"');
      if (this.tripMs > 0) await this.sleep(this.tripMs);
      const outcome = await run(request, context);
      if (request.data !== null && !isHold) this.lengths.push(outcome.chain?.length ?? 1);
      return outcome;
    };
    return runner;
  }

  #record(words: string, { count }: Counter): void {
    this.runs.push(words);
    this.seen.push(count);
  }

  /** Replies with the count, unless a word says otherwise. */
  async #act(counter: Counter, step: KeyStep, words: string, crash: () => void) {
    this.#record(words, counter);
    for (const [word, digits] of words.split(" ").map((each) => each.split(":"))) {
      const number = Number(digits);
      if (word === "add") counter.count++;
      if (word === "grow") counter.activity = "x".repeat(number);
      if (word === "alarm") step.setAlarm(number);
      if (word === "start") for (let i = 0; i < number; i++) counter.activity = step.start("mail");
      if (word === "cancel") step.cancel(counter.activity);
      if (word === "delete") step.delete();
      if (word === "sleep") await this.sleep(number);
      if (word === "hold") await this.#held.promise;
      if (word === "hook") await this.hook(step);
      if (word === "reject") throw new Rejected("no", `${counter.count}`);
      if (word === "fail") throw new Error("broken");
      if (word === "reply") return "x".repeat(number);
      if (word === "rings") return counter.rings;
      if (word === "alarmIn") return step.alarmTime && +step.alarmTime - +step.time;
      if (word !== "kill") continue;
      this.kills++;
      crash();
      await new Promise(() => {});
    }
    return counter.count;
  }
}
