import type { Mirror } from "../../../src/api/watches.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { PrefixView } from "../../kit/histories/prefix-view.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import type { ObservedTable } from "../world/observed-table.ts";
import type { Prng } from "../world/prng.ts";
import {
  type KeyWatcher,
  type SentMessage,
  type Subscriber,
  unreportedLosses,
  wrongSequence,
  wrongVersions,
} from "./checkers.ts";
import type { NodeHandlers } from "./node-handlers.ts";
import type { SimulatedClient } from "./simulated-client.ts";

/** Keys and prefixes that the `KeyWorkload` writes. They are few, so items share responses. */
const KEYS = ["bank/0", "bank/1", "item/0", "flag/0"];
const PREFIXES = ["bank/", "bank/", "item/", "flag/"];
const TOPICS = ["room", "hall"];

/** Valid errors before a first response. After it, only `expired` may end a watch. */
const UNOPENED = new Set(["unavailable", "timeout", "outcome_unknown", "stopped", "overloaded"]);

/** One loop of a program. */
interface Consumer {
  readonly client: SimulatedClient;
  readonly name: string;
  readonly signal: AbortSignal;
  /** Called after each element. A slow consumer sometimes sleeps for seconds. */
  pause(): Promise<void>;
}

/** Programs that watch, mirror, subscribe and publish through their clients. */
export class FeedWorkload {
  readonly #watchers: KeyWatcher[] = [];
  readonly #views: PrefixView[] = [];
  /** The views of the running prefix watches and mirrors. */
  readonly #following = new Set<PrefixView>();
  /** The mirrors that have not called `onChange` yet. An empty first copy is no change. */
  readonly #unchangedMirrors = new Map<PrefixView, Mirror>();
  readonly #subscribers: Subscriber[] = [];
  readonly #sent: SentMessage[] = [];
  readonly #wrong: string[] = [];
  readonly #prng: Prng;
  #batches = 0;
  #steps = 0;

  /** At `untilMs` the publishers end, and the consumers of that time stay, and stop sleeping. */
  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly table: ObservedTable,
    private readonly untilMs: number,
  ) {
    this.#prng = cluster.prng.fork();
  }

  /** Numbers that show what the run has covered. */
  get counts() {
    const elements = this.#subscribers.flatMap((subscriber) => subscriber.elements);
    const gaps = elements.filter(({ text }) => text === null).length;
    const versions = this.#watchers.reduce((sum, { seen }) => sum + seen.length, 0);
    return { versions, batches: this.#batches, messages: elements.length - gaps, gaps };
  }

  start(client: SimulatedClient): void {
    for (const isSlow of [false, true, true]) {
      this.#repeat(client, isSlow, (consumer) => this.#watchKey(consumer));
      this.#repeat(client, isSlow, (consumer) => this.#watchPrefix(consumer));
      this.#repeat(client, isSlow, (consumer) => this.#subscribe(consumer));
    }
    this.#repeat(client, false, (consumer) => this.#mirror(consumer));
    void this.#publish(client);
  }

  check(nodes: NodeHandlers): string[] {
    for (const [view, mirror] of this.#unchangedMirrors) if (mirror.synced) view.replace([]);
    const due = this.#sent.filter((each) => each.isAcknowledged && !nodes.unlisted.has(each.text));
    return [
      ...this.#wrong,
      ...this.#watchers.flatMap((watcher) => wrongVersions(watcher, this.table)),
      ...this.#views.flatMap((view) => view.check()),
      ...[...this.#following].flatMap((view) =>
        view.isCurrent() ? [] : `${view.name} stays behind`,
      ),
      ...this.#subscribers.flatMap((subscriber) => wrongSequence(subscriber, this.#sent, nodes)),
      ...this.#subscribers.flatMap((subscriber) => unreportedLosses(subscriber, due)),
    ];
  }

  /** Runs one consumer after another, each for a random time. */
  #repeat(client: SimulatedClient, isSlow: boolean, run: (consumer: Consumer) => Promise<void>) {
    const { scheduler } = this.cluster;
    const { machine } = client;
    const prng = this.#prng.fork();
    const pause = async () => {
      if (isSlow && scheduler.now < this.untilMs && prng.chance(0.1))
        await sleep(machine, prng.between(100, 4_000));
    };
    const next = async () => {
      const leave = new AbortController();
      const name = `${client.name} from ${scheduler.now.toFixed(0)}`;
      machine.schedule(prng.between(500, 40_000), () => {
        if (scheduler.now < this.untilMs) leave.abort();
      });
      await run({ client, name, signal: leave.signal, pause });
      machine.schedule(prng.between(0, 500), () => void next());
    };
    machine.schedule(prng.between(500, 1_500), () => void next());
  }

  async #watchKey({ client, name, signal, pause }: Consumer): Promise<void> {
    const key = this.#prng.pick(KEYS);
    const isFromOldest = this.#prng.chance(0.5);
    const title = `a watcher of ${key} at ${name}`;
    const watcher: KeyWatcher = { name: title, key, isFromOldest, seen: [], isRunning: true };
    this.#watchers.push(watcher);
    try {
      const fromId = isFromOldest ? "" : undefined;
      for await (const entry of client.watches.watch(key, { fromId, signal })) {
        watcher.seen.push(entry);
        await pause();
      }
    } catch (error) {
      // A purge of the key may hide the version after which the watch would continue.
      const mayExpire = !key.startsWith("bank/");
      if (!(mayExpire && HedgerowError.is(error, "expired")))
        this.#failed(title, error, watcher.seen.length > 0);
    }
    watcher.isRunning = false;
  }

  async #watchPrefix({ client, name, signal, pause }: Consumer): Promise<void> {
    const view = this.#follow(`a watch at ${name}`);
    try {
      for await (const batch of client.watches.watchPrefix({ prefix: view.prefix, signal })) {
        this.#batches++;
        view.receive(batch);
        await pause();
      }
    } catch (error) {
      this.#failed(view.name, error, view.cursor !== undefined);
    }
    this.#following.delete(view);
  }

  async #mirror({ client, name, signal }: Consumer): Promise<void> {
    const view = this.#follow(`a mirror at ${name}`);
    const onChange = () => {
      this.#unchangedMirrors.delete(view);
      view.replace(mirror.values());
    };
    const mirror = await client.watches.mirror(view.prefix, { background: true, onChange });
    this.#unchangedMirrors.set(view, mirror);
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await mirror.close();
    this.#following.delete(view);
  }

  #follow(what: string): PrefixView {
    const prefix = this.#prng.pick(PREFIXES);
    const view = new PrefixView(what, prefix, this.table, this.cluster.scheduler);
    this.#views.push(view);
    this.#following.add(view);
    return view;
  }

  async #subscribe({ client, name, signal, pause }: Consumer): Promise<void> {
    const topic = this.#prng.pick(TOPICS);
    const title = `a subscriber of ${topic} at ${name}`;
    const messages = await client.topics.subscribe(topic, { signal }).catch((error: unknown) => {
      if (!signal.aborted) this.#failed(title, error, false);
    });
    if (messages === undefined) return;
    const confirmedStep = this.#steps++;
    const subscriber: Subscriber = {
      name: title,
      topic,
      confirmedStep,
      elements: [],
      isRunning: true,
    };
    this.#subscribers.push(subscriber);
    try {
      for await (const { gap, data } of messages) {
        subscriber.elements.push({ text: gap ? null : textOf(data), step: this.#steps++ });
        await pause();
      }
    } catch (error) {
      this.#failed(title, error, true);
    }
    subscriber.isRunning = false;
  }

  /** Awaits no call, so calls share requests. */
  async #publish({ name: publisher, machine, publisher: sender }: SimulatedClient): Promise<void> {
    const prng = this.#prng.fork();
    for (let count = 1; this.cluster.scheduler.now < this.untilMs; count++) {
      const [text, topic] = [`message ${count} of ${publisher}`, prng.pick(TOPICS)];
      const message = { text, topic, publisher, step: this.#steps++, isAcknowledged: false };
      this.#sent.push(message);
      sender.publish(topic, Buffer.from(text)).then(
        () => (message.isAcknowledged = true),
        (error: unknown) => this.#failed(text, error, false),
      );
      await sleep(machine, prng.chance(0.5) ? 0 : prng.between(1, 500));
    }
  }

  #failed(name: string, error: unknown, hasResponse: boolean): void {
    const { code, message } = HedgerowError.from(error);
    if (hasResponse || !UNOPENED.has(code))
      this.#wrong.push(`${name} ended with ${code}: ${message}`);
  }
}
