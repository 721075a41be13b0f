import type { MemberHandlers } from "../../../src/client/attach/delivery-runner.ts";
import type { MessageContext } from "../../../src/api/messages.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { Core } from "../../../src/node/core.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { isUp, type SimulatedCluster } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import type { Tempo } from "../world/tempo.ts";
import type { FencedCounters, Host } from "./fenced-counters.ts";
import { GRANTS, type Grant, KEYS, nameOf } from "./grant-checker.ts";

/** The errors that say that no handler has got the message. */
const NOT_DONE = ["no_leader", "not_leader", "moved", "unavailable", "overloaded", "no_handler"];

/** A failed handler cleans up for a multiple of its work's time. So it often still runs under the key's next grant. */
const CLEAN_UP_FACTOR = 200;
const MAX_CLEAN_UP_MS = 8_000;

interface Message {
  readonly to: Grant | "all";
  readonly workMs: number;
  /** Each attempt that a handler has got. For a broadcast: each process whose handler has got it. */
  readonly handedOver: string[];
  /** "ok", or the code of the sender's error; null while the sender waits. */
  outcome: string | null;
  /** Whether the network between the nodes may have delivered it twice. */
  mayBeDuplicated: boolean;
}

/**
 * Senders on all nodes send to the leader, to the owners of keys, and to all. Many give up while a handler runs. A key's
 * handler increments the key, and some handlers outlast their grant and their attachment.
 */
export class MessageWorkload {
  readonly #messages: Message[] = [];
  readonly #waiting = new Set<Message>();
  readonly #violations: string[] = [];
  /** The keys with a running handler, each with the name of its process. */
  readonly #running = new Set<string>();

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly counters: FencedCounters,
  ) {}

  /** Number of messages with a reply. */
  get replies(): number {
    return this.#messages.filter(({ outcome }) => outcome === "ok").length;
  }

  start(untilMs: number, senders: number, tempo: Tempo): void {
    const { scheduler, nodes } = this.cluster;
    const prng = this.cluster.prng.fork();
    const next = () => {
      if (scheduler.now >= untilMs) return;
      const node = prng.pick(nodes);
      if (isUp(node)) {
        const sender = new AbortController();
        if (prng.chance(0.2)) node.machine.schedule(prng.between(0, 300), () => sender.abort());
        const timeoutMs = prng.chance(0.3) ? prng.between(20, 300) : 6_000;
        const to = prng.pick([...GRANTS, "leader", "all"] as const);
        this.#send(node.core, to, workMsOf(prng), { timeoutMs, signal: sender.signal });
      }
      scheduler.after(tempo.pause(prng.between(20, 600)), next);
    };
    for (let i = 0; i < senders; i++) scheduler.after(prng.between(0, 500), next);
  }

  /** Sends a message to the holder of each grant. The result has the outcomes as they become known. */
  sendToEach(core: Core, grants: readonly Grant[]): Map<Grant, Pick<Message, "outcome">> {
    return new Map(grants.map((grant) => [grant, this.#send(core, grant, 0, {})]));
  }

  /** Called after every event. */
  noteDuplication(): void {
    if (this.cluster.network.faults.duplication === 0) return;
    for (const message of this.#waiting) message.mayBeDuplicated = true;
    this.#waiting.clear();
  }

  /** `host` is called at each message. */
  handlers(host: () => Host) {
    const work = async (message: Message): Promise<undefined> =>
      void (await sleep(host().machine, message.workMs));
    const attemptOf = ({ attempt }: MessageContext) => `attempt ${attempt}`;
    return {
      onSend: (data, context: MessageContext) => work(this.#receive(data, attemptOf(context))),
      onBroadcast: (data) => work(this.#receive(data, `the copy for ${host().name}`)),
      onKey: async (data, owned) => {
        const { workMs } = this.#receive(data, attemptOf(owned));
        const process = host();
        const turn = `${owned.key} in ${process.name}`;
        if (this.#running.has(turn)) this.#violations.push(`two handlers of ${turn} at once`);
        this.#running.add(turn);
        try {
          await this.counters.increment(process, owned.key, owned, workMs);
          return undefined;
        } catch (error) {
          await sleep(process.machine, Math.min(MAX_CLEAN_UP_MS, CLEAN_UP_FACTOR * workMs));
          throw error;
        } finally {
          this.#running.delete(turn);
        }
      },
    } satisfies MemberHandlers;
  }

  check(): string[] {
    const wrong = this.#messages.flatMap(({ to, handedOver, outcome, mayBeDuplicated }, number) => {
      const name = `message ${number} to ${to === "all" ? to : nameOf(to)}`;
      if (outcome === "internal") return [`${name} ended with an internal error`];
      if (mayBeDuplicated) return [];
      const twice = handedOver.find((each, index) => handedOver.indexOf(each) !== index);
      if (twice !== undefined) return [`${twice} of ${name} is handed over twice`];
      const isDenied = handedOver.length > 0 && to !== "all" && NOT_DONE.includes(outcome ?? "");
      return isDenied ? [`${name} ended with ${outcome}, and was handled`] : [];
    });
    return [...this.#violations, ...wrong];
  }

  #send(core: Core, to: Message["to"], workMs: number, options: CallOptions): Message {
    const message: Message = { to, workMs, handedOver: [], outcome: null, mayBeDuplicated: false };
    const data = `${this.#messages.push(message) - 1}`;
    const send = async () => {
      if (to === "all") await Array.fromAsync(core.messaging.broadcast(data, options));
      else if (to === "leader") await core.messaging.send(data, options);
      else await core.owners.messages.send(KEYS[to] as string, data, options);
      return "ok";
    };
    this.#waiting.add(message);
    void send()
      .catch((error: unknown) => HedgerowError.from(error).code)
      .then((outcome) => {
        message.outcome = outcome;
        this.#waiting.delete(message);
      });
    return message;
  }

  #receive(data: Uint8Array, what: string): Message {
    const message = this.#messages[Number(new TextDecoder().decode(data))] as Message;
    message.handedOver.push(what);
    return message;
  }
}

/** Most work is short. Some outlasts the second in which a lost grant stays in use, and some a lease. */
export function workMsOf(prng: Prng): number {
  return prng.between(0, prng.chance(0.8) ? 30 : prng.pick([900, 900, 5_000]));
}
