import type { KeyStates, KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import type { KeySteps } from "../../../src/actors/steps/key-steps.ts";
import { ALARM_ROWS, type StoredAlarm } from "../../../src/actors/alarms/stored-alarm.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { type Outcome, Story } from "./world.ts";

export const PREFIX = "games/";
export const KEY = "games/7";
export const ALARM_TIMEOUT_MS = 8_000;

export interface Game {
  moves: number;
  rings: number;
}

type Step = KeyStep<null>;

/** The handlers of a game. A test may replace them at any time. */
export class GameHandlers {
  /** `moves` of the state that each call of `onMessage` has got. */
  readonly seen: number[] = [];
  /** `attempt` of each call of `onAlarm`. */
  readonly attempts: number[] = [];
  readonly runner = stepRunnerOf({
    keyStates: {
      [PREFIX]: {
        initial: { moves: 0, rings: 0 },
        alarmTimeoutMs: ALARM_TIMEOUT_MS,
        onMessage: async (game: Game, data, step) => {
          this.seen.push(game.moves);
          await this.beforeMessage(step);
          return play(game, textOf(data), step);
        },
        onAlarm: async (game: Game, step) => {
          this.attempts.push(step.attempt);
          game.rings++;
          await this.onAlarm(step);
        },
      },
    } satisfies KeyStates<null>,
  });
  beforeMessage: (step: Step) => unknown = () => {};
  onAlarm: (step: Step) => unknown = () => {};
}

/** Does what the words of a message say. Replies with the number of moves. */
function play(game: Game, message: string, step: Step): string {
  for (const [word, number] of message.split(" ").map((each) => each.split(":"))) {
    if (word === "move") game.moves++;
    if (word === "alarm") step.setAlarm(Number(number));
    if (word === "past") step.setAlarmAt(step.time);
    if (word === "cancel") step.cancelAlarm();
    if (word === "delete") step.delete();
    if (word === "reject") throw new Rejected("no", `${game.moves}`);
    if (word === "fail") throw new Error("broken");
    if (word === "reply") return "x".repeat(Number(number));
  }
  return `${game.moves}`;
}

/** Nodes whose keys under PREFIX have a state. Without `--attach` they run `handlers` themselves. */
export class StepStory extends Story {
  readonly handlers: GameHandlers;
  readonly warnings: { readonly text: string; readonly fields: LogFields | undefined }[];

  constructor(options: Partial<ClusterOptions> = {}, config: Partial<NodeConfig> = {}) {
    const handlers = new GameHandlers();
    const warnings: StepStory["warnings"] = [];
    const configure = (): Partial<NodeConfig> => ({
      sharding: { shards: 3, placement: "rendezvous" },
      statePrefixes: [PREFIX],
      stepRunner: handlers.runner,
      onKey: () => "plain",
      logger: { ...silentLogger, warn: (text, fields) => void warnings.push({ text, fields }) },
      ...config,
    });
    super({ nodes: 2, configure, ...options });
    this.handlers = handlers;
    this.warnings = warnings;
    this.settledLeader();
    this.pass(1_500); // the shards settle
  }

  /** The node that owns KEY. Passes time until there is one. */
  get owner(): SimulatedNode {
    const find = () =>
      this.cluster.nodes.find(
        ({ machine, core }) => machine.alive && core.owners.messages.owned(KEY),
      );
    if (find() === undefined)
      this.until("the key has an owner", 30_000, () => find() !== undefined);
    return find() as SimulatedNode;
  }

  get steps(): KeySteps {
    return this.owner.core.keySteps as KeySteps;
  }

  /** The node through which the test sends and reads. It does not own KEY, unless it is the only one. */
  get client(): SimulatedNode {
    const running = this.cluster.nodes.filter(({ machine, core }) => machine.alive && core.running);
    const other = running.find(({ core }) => core.owners.messages.owned(KEY) === null);
    return other ?? (running[0] as SimulatedNode);
  }

  start(message: string, options?: CallOptions, key = KEY): Promise<string> {
    return this.client.core.owners.messages.send(key, message, options).then(textOf);
  }

  send(message: string): string {
    return this.value(this.start(message));
  }

  errorOf(message: string, key = KEY): Outcome<string>["error"] {
    return this.outcome(this.start(message, {}, key)).error;
  }

  /** Writes past the key's owner. */
  put(value: Partial<Game> | StoredAlarm | string, key = KEY): void {
    const text = typeof value === "string" ? value : JSON.stringify(value);
    this.value(this.client.core.log.put(key, text));
  }

  get game(): Game | null {
    return this.#read(KEY);
  }

  get alarm(): StoredAlarm | null {
    return this.#read(ALARM_ROWS + KEY);
  }

  /** Number of the key's versions. */
  versions(key = KEY): number {
    return this.value(this.client.core.log.get(key, { limit: -1 })).length;
  }

  /** The owner's wall clock in milliseconds. */
  get wallMs(): number {
    return this.owner.machine.wallMicros() / 1e3;
  }

  untilAttempts(count: number, withinMs: number): void {
    this.until(`attempt ${count}`, withinMs, () => this.handlers.attempts.length >= count);
  }

  /** Resolves after this many simulated milliseconds, whatever happens to the nodes. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.cluster.scheduler.after(ms, resolve));
  }

  #read<Value>(key: string): Value | null {
    const [entry] = this.value(this.client.core.log.get(key));
    return entry === undefined ? null : JSON.parse(entry.value);
  }
}

/** Rejects when the signal aborts, as a handler does that obeys it. */
export function untilAborted({ signal }: Step): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}
