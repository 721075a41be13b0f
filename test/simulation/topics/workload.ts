import { HedgerowError } from "../../../src/errors.ts";
import type { Core } from "../../../src/node/core.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { TopicDelivery } from "../../../src/topics/subscribers.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";

const TOPICS = ["room", "hall"];
/** Milliseconds after which a publisher takes its request's outcome as unknown. */
const TIMEOUT_MS = 1_000;

/** "library": the program of each process at one address. "sticky": moves after a failure. "balanced": always moves. */
const PUBLISHERS = ["library", "sticky", "balanced", "balanced"] as const;

/** A moment of the run. Simultaneous events differ in `step`. */
export interface Moment {
  readonly at: number;
  readonly step: number;
}

export interface Published extends Moment {
  /** The publisher's name, a space, and a rising number. */
  readonly text: string;
  readonly topic: string;
  /** The process that took the message. */
  readonly origin: Machine;
  /** The processes that listed the origin as a member at that moment. */
  readonly listedBy: ReadonlySet<Core>;
  readonly isAcknowledged: boolean;
}

export interface Subscribed {
  readonly topic: string;
  /** The present node of a subscription that has moved. */
  core: Core;
  machine: Machine;
  /** `text` is null for a gap. */
  readonly elements: (Moment & { readonly text: string | null })[];
  confirmed: Moment | null;
  /** Time of the last check at which the subscription was open, and its process ran. */
  openAt: number;
  /** Times of the checks at which its process was paused. */
  readonly pausedAt: number[];
}

/** Publishers and subscribers of two topics at all nodes. */
export class TopicWorkload {
  readonly published: Published[] = [];
  readonly subscriptions: Subscribed[] = [];
  readonly #prng: Prng;
  /** Functions that end the stream of a client at this process, and resume it at another. */
  readonly #moves = new Map<() => void, Core>();
  #steps = 0;

  constructor(private readonly cluster: SimulatedCluster) {
    this.#prng = cluster.prng.fork();
  }

  /** Publishers end at `untilMs`, and the subscriptions of that time stay. */
  start(untilMs: number): void {
    this.startPublishers(untilMs);
    for (const node of this.cluster.nodes) this.addSubscribers(node, untilMs);
  }

  startPublishers(untilMs: number): void {
    for (const [i, kind] of PUBLISHERS.entries()) this.#runPublisher(`${kind}-${i}`, kind, untilMs);
  }

  /** Each process at the node's address gets a lasting subscription, and a series of short ones. */
  addSubscribers(node: SimulatedNode, untilMs: number): void {
    const { scheduler } = this.cluster;
    const keep = (lastsMs: () => number) => {
      let end: (() => boolean) | null = null;
      const check = () => {
        if (end?.() === true) end = null;
        if (end === null && isUp(node) && node.core.running) {
          const endsAt = scheduler.now + lastsMs();
          end = this.#subscribe(node, endsAt < untilMs ? endsAt : Infinity);
        }
        scheduler.after(this.#prng.between(20, 100), check);
      };
      check();
    };
    keep(() => Infinity);
    keep(() => this.#prng.between(100, 15_000));
  }

  /** Adds a client's subscription, which moves whenever `endStreams` is called for its node. Only for runs without faults. */
  addClient(first: SimulatedNode): void {
    const { scheduler } = this.cluster;
    const record = this.#addRecord(first);
    const open = ({ core, machine }: SimulatedNode, token: string) => {
      Object.assign(record, { core, machine });
      let isConfirmed = false;
      const listener = ({ gap, data, resumed }: TopicDelivery) => {
        const isInterrupted = !isConfirmed && record.confirmed !== null && resumed !== true;
        isConfirmed = true;
        this.#receive(record, { gap: gap || isInterrupted, data });
      };
      const unsubscribe = core.topics.subscribe(record.topic, listener, token);
      const move = () => {
        const next = isConfirmed ? (core.topics.issueResumeToken() ?? "") : token;
        unsubscribe();
        scheduler.after(this.#prng.between(0, this.#prng.pick([5, 100, 2_000])), () => {
          const serving = this.cluster.nodes.filter((node) => isUp(node) && node.core.running);
          open(this.#prng.pick(serving), next);
        });
      };
      this.#moves.set(move, core);
    };
    open(first, "");
  }

  /** Ends the clients' streams, as the listener of a stopping node does. */
  endStreams(node: SimulatedNode): void {
    for (const [move, core] of this.#moves) {
      if (core === node.core && this.#moves.delete(move)) move();
    }
  }

  #now(): Moment {
    return { at: this.cluster.scheduler.now, step: this.#steps++ };
  }

  #addRecord({ core, machine }: SimulatedNode): Subscribed {
    const topic = this.#prng.pick(TOPICS);
    const record: Subscribed = {
      topic,
      core,
      machine,
      elements: [],
      confirmed: null,
      openAt: 0,
      pausedAt: [],
    };
    this.subscriptions.push(record);
    return record;
  }

  #receive(record: Subscribed, { gap, data }: TopicDelivery): void {
    record.confirmed ??= this.#now();
    for (const text of [...(gap ? [null] : []), ...data.map(textOf)])
      record.elements.push({ ...this.#now(), text });
  }

  /** Returns a function that checks the subscription, and says whether it has ended. */
  #subscribe(node: SimulatedNode, endsAt: number): () => boolean {
    const { scheduler } = this.cluster;
    const { core, machine } = node;
    const record = this.#addRecord(node);
    const unsubscribe = core.topics.subscribe(record.topic, (each) => this.#receive(record, each));
    return () => {
      if (!machine.alive) return true;
      if (machine.paused) record.pausedAt.push(scheduler.now);
      else record.openAt = scheduler.now;
      if (machine.paused || scheduler.now < endsAt) return false;
      unsubscribe();
      return true;
    };
  }

  /** Sends one request at a time, as the clients do. */
  #runPublisher(name: string, kind: (typeof PUBLISHERS)[number], untilMs: number): void {
    const { scheduler, nodes } = this.cluster;
    const prng = this.#prng.fork();
    let node = prng.pick(nodes);
    let sequence = 1;
    let count = 0;
    const next = () => {
      if (scheduler.now >= untilMs) return;
      const isLibrary = kind === "library";
      const publisher = isLibrary ? `${name}-${node.core.config.incarnation}` : name;
      const texts = Array.from({ length: 1 + prng.int(3) }, () => `${publisher} ${++count}`);
      const order = isLibrary
        ? { publisher: "", sequence: 0n }
        : { publisher, sequence: BigInt(sequence) };
      this.#request(node, texts, order, (outcome) => {
        if (outcome !== "refused") sequence++;
        if (kind === "balanced" || (!isLibrary && outcome !== "ok")) node = prng.pick(nodes);
        // Without a pause, a request may overtake its predecessor on the way to a subscriber.
        scheduler.after(prng.chance(0.5) ? 0 : prng.between(10, 200), next);
      });
    };
    next();
  }

  /** A paused node takes the request when it resumes, perhaps long after the timeout. */
  #request(
    node: SimulatedNode,
    texts: readonly string[],
    order: { readonly publisher: string; readonly sequence: bigint },
    onOutcome: (outcome: "ok" | "refused" | "unknown") => void,
  ): void {
    const { scheduler } = this.cluster;
    const { core, machine } = node;
    const isListening = machine.alive && core.members().length > 1;
    const messages = texts.map((text) => ({
      text,
      topic: this.#prng.pick(TOPICS),
      data: Buffer.from(text),
    }));
    let isOpen = true;
    const end = (outcome: "ok" | "refused" | "unknown") => {
      if (!isOpen) return;
      isOpen = false;
      timeout.cancel();
      scheduler.after(this.#prng.between(0.1, 0.5), () => onOutcome(outcome));
    };
    const timeout = scheduler.after(TIMEOUT_MS, () => end("unknown"));
    const serve = () => {
      const moment = { ...this.#now(), origin: machine, listedBy: this.#listing(core) };
      try {
        core.topics.publish({ messages, ...order });
      } catch (error) {
        if (!HedgerowError.is(error, "unavailable")) throw error;
        return end("refused");
      }
      for (const { text, topic } of messages)
        this.published.push({ ...moment, text, topic, isAcknowledged: isOpen });
      end("ok");
    };
    if (isListening) machine.arrive(serve);
    else end("refused");
  }

  #listing(origin: Core): Set<Core> {
    const { address } = origin.config;
    const own = origin.members().find((member) => member.address === address);
    const lists = (core: Core) =>
      core
        .members()
        .some((member) => member.address === address && member.incarnation === own?.incarnation);
    return new Set(this.cluster.nodes.map(({ core }) => core).filter(lists));
  }
}
