import type { DescMethodUnary } from "@bufbuild/protobuf";
import type { StepRunner } from "../../../src/api/step-runner.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import type { PrefixAlarmCounts } from "../../../src/actors/alarms/prefix-ringer.ts";
import type { Alarms } from "../../../src/actors/alarms/alarms.ts";
import {
  ALARM_ROWS,
  NAMED_ALARM_ROWS,
  type StoredAlarm,
} from "../../../src/actors/alarms/stored-alarm.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

export const HOUR_MS = 3_600_000;
const PREFIXES = ["games/", "orders/"];

/** One call of an alarm's handler. */
interface Ring {
  readonly key: string;
  readonly owner: string;
  /** By the story's wall clock. */
  readonly at: number;
}

/** A cluster with the state prefixes `games/` and `orders/`, whose alarm handlers only record their calls. */
export class AlarmStory extends Story {
  readonly rings: Ring[] = [];
  readonly warnings: { readonly message: string; readonly fields: LogFields }[] = [];
  /** The milliseconds that a key's handler takes; null: its owner has no handler. */
  handlerMs: (key: string) => number | null = () => 0;
  /** Whether a key's handler throws at its end. */
  fails: (key: string) => boolean = () => false;
  #rows = 0;

  constructor(options: Partial<ClusterOptions> = {}) {
    const story = { current: null as AlarmStory | null };
    const warn = (message: string, fields: LogFields = {}) =>
      void story.current?.warnings.push({ message, fields });
    const configure = (address: string) => ({
      logger: { ...silentLogger, warn },
      sharding: { shards: 7, placement: "maglev" as const },
      statePrefixes: PREFIXES,
      stepRunner: AlarmStory.#runnerAt(address, () => story.current as AlarmStory),
      ...options.configure?.(address),
    });
    super({ ...options, configure });
    story.current = this;
    this.settledLeader(60_000);
    this.pass(3_000); // the shards settle
  }

  static #runnerAt(owner: string, story: () => AlarmStory): StepRunner {
    return {
      versionOf: () => 1,
      alarmTimeoutMs: (_, key) => (story().handlerMs(key) === null ? null : HOUR_MS),
      async run(_, { key }) {
        const { rings, wallMs, cluster, handlerMs } = story();
        rings.push({ key, owner, at: wallMs });
        const { machine } = cluster.nodes.find(({ address }) => address === owner) as SimulatedNode;
        await new Promise<void>((resolve) => machine.schedule(handlerMs(key) ?? 0, resolve));
        if (story().fails(key)) throw new Error("the handler has failed");
        return { reply: new Uint8Array() };
      },
    };
  }

  /** The true time, in milliseconds since the epoch. */
  get wallMs(): number {
    return this.cluster.databaseMachine.wallMicros() / 1e3;
  }

  get leader(): SimulatedNode {
    return this.cluster.leaders()[0] as SimulatedNode;
  }

  alarmsOf({ core }: SimulatedNode): Alarms {
    return core.alarms as Alarms;
  }

  /** Keys with this beginning, which `owner` owns if it is given. */
  keys(start: string, count: number, owner?: SimulatedNode): string[] {
    const keys: string[] = [];
    for (let i = 0; keys.length < count; i++) {
      const key = `${start}${String(i).padStart(5, "0")}`;
      if (owner === undefined || owner.core.owners.ownerOf(key)?.address === owner.address)
        keys.push(key);
    }
    return keys;
  }

  /** Stores states and alarms as an import does. Returns the alarms' time. */
  setAlarms(
    keys: readonly string[],
    inMs: number,
    node = this.leader,
    directWrite = false,
  ): number {
    const at = Math.ceil(this.wallMs + inMs);
    const put = (key: string, value: string) => node.core.log.put(key, value, { directWrite });
    this.value(Promise.all(keys.map((key) => put(key, "{}"))));
    this.value(Promise.all(keys.map((key) => put(ALARM_ROWS + key, JSON.stringify({ at })))));
    return at;
  }

  /** Writes a state and an alarm into the table. No node is notified. */
  insert(key: string, alarm: StoredAlarm | string, hasState = true): void {
    const value = typeof alarm === "string" ? alarm : JSON.stringify(alarm);
    const { database } = this.cluster;
    if (hasState) database.insertLogRow(key, `row-${this.#rows++}`, "{}", "elsewhere:1");
    database.insertLogRow(ALARM_ROWS + key, `row-${this.#rows++}`, value, "elsewhere:1");
  }

  /** Like `insert`, for named alarms. */
  insertNamed(key: string, alarms: Readonly<Record<string, StoredAlarm>>): void {
    const { database } = this.cluster;
    database.insertLogRow(key, `row-${this.#rows++}`, "{}", "elsewhere:1");
    const value = JSON.stringify(alarms);
    database.insertLogRow(NAMED_ALARM_ROWS + key, `row-${this.#rows++}`, value, "elsewhere:1");
  }

  /** Passes time until the handlers of all keys have begun. Returns the milliseconds. */
  untilRung(keys: readonly string[], withinMs: number): number {
    const open = new Set(keys);
    let seen = 0;
    return this.until("the alarms ring", withinMs, () => {
      for (; seen < this.rings.length; seen++) open.delete((this.rings[seen] as Ring).key);
      return open.size === 0;
    });
  }

  /** The leader's counts for `games/`, as another node gets them. */
  counts(): Omit<PrefixAlarmCounts, "prefix"> & { partial: boolean } {
    const { prefixes, partial } = this.value(
      this.alarmsOf(this.follower() ?? this.leader).count({}),
    );
    const { pending, late, failed } = prefixes[0] as PrefixAlarmCounts;
    return { pending, late, failed, partial };
  }

  warningsOf(text: string): LogFields[] {
    return this.warnings
      .filter(({ message }) => message.includes(text))
      .map(({ fields }) => fields);
  }

  /** Replaces a node's handler of one call from other nodes. null: the node lacks the call, like an older release. */
  replaceRoute(
    node: SimulatedNode,
    method: DescMethodUnary,
    handle: PeerRoute["handle"] | null,
  ): void {
    const { address, machine, core } = node;
    const others = core.routes.filter((route) => route.method !== method);
    const routes = handle === null ? others : [...others, { method, handle }];
    this.cluster.network.listen(address, machine, routes, core.streamRoutes);
  }

  restoreRoutes({ address, machine, core }: SimulatedNode): void {
    this.cluster.network.listen(address, machine, core.routes, core.streamRoutes);
  }
}
