import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { BINARY, freePlaces, Node, type Place } from "../../process/processes.ts";
import { postgresSettings } from "../../process/stores.ts";
import type { Pod, Service } from "../attach-trial/pod.ts";
import { PREFIX } from "./drivers.ts";
import { STATE_FLAGS, StateTrial } from "./state-trial.ts";
import type { Order } from "./step-calls.ts";

/** Calls at once that set alarms. More would measure the machine. */
const SETTERS = 20;

/** A node's program that runs on Bun. */
export interface NodeSource {
  readonly program: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** One pod, whose process has healthy keys beside troubled ones. It ends with the test. */
export class NeighborScene {
  /** The keys whose alarms do nothing wrong. */
  readonly #healthy = new Set<string>();

  private constructor(
    readonly trial: StateTrial,
    readonly pod: Pod,
  ) {}

  /** `command`: the driver's. `source`: replaces the node's binary. */
  static async start(command: readonly string[], source?: NodeSource): Promise<NeighborScene> {
    const folder = await temporaryFolder();
    const postgres = await PostgresServer.start();
    atEnd(() => postgres[Symbol.asyncDispose]());
    const trial = new StateTrial(command);
    atEnd(() => trial[Symbol.asyncDispose]());
    const place = freePlaces(1)[0] as Place;
    const { env } = postgresSettings(postgres.host);
    const node =
      source === undefined
        ? new Node(folder, place, STATE_FLAGS, BINARY, env)
        : new Node(folder, { ...place, within: [process.execPath] }, STATE_FLAGS, source.program, {
            ...env,
            ...source.env,
          });
    const scene = new NeighborScene(trial, trial.addNode(node));
    await trial.addService(scene.pod);
    await trial.watched();
    return scene;
  }

  get service(): Service {
    return this.pod.services.at(-1) as Service;
  }

  /** Gives new keys an alarm with the order, and returns them. */
  async setAlarms(count: number, order: Omit<Order, "verb">, prefix = PREFIX): Promise<string[]> {
    const keys = Array.from({ length: count }, () => this.trial.newKey(prefix));
    const unset = keys.values();
    const setAll = async () => {
      for (const key of unset)
        await this.trial.untilReplied(this.service, key, { verb: "set", ...order });
    };
    await Promise.all(Array.from({ length: SETTERS }, setAll));
    if (order.next !== "hang" && order.next !== "crash")
      for (const key of keys) this.#healthy.add(key);
    return keys;
  }

  /** The calls of the keys' alarm handlers so far. */
  alarmRuns(keys: readonly string[]) {
    return this.trial.runs.filter(
      ({ key, message }) => message === undefined && keys.includes(key),
    );
  }

  /** The key's stored alarm, as the watcher knows it. */
  alarmOf(key: string): "none" | "pending" | "failed" {
    const { commits } = this.trial.watcher;
    const alarm = commits.findLast((each) => each.key === key && each.alarm !== undefined)?.alarm;
    if (alarm === null) return "none";
    return alarm === undefined || alarm.at !== undefined ? "pending" : "failed";
  }

  haveEnded(keys: readonly string[]): boolean {
    return keys.every((key) => this.alarmOf(key) !== "pending");
  }

  /** The rule: an alarm is charged only for what its own handler did. An uncalled handler has spent no attempt. */
  violations(): string[] {
    return [...this.#healthy].flatMap((key) => {
      const commits = this.trial.watcher.commits.filter((each) => each.key === key);
      const attempts = Math.max(...commits.map(({ alarm }) => alarm?.attempts ?? 0));
      const calls = this.alarmRuns([key]).length;
      if (this.alarmOf(key) === "failed") return [`healthy alarm failed: ${key}`];
      // The newest attempt may be stored and not yet called. A killed process may have got a delivery without a call.
      const wasKilled = this.pod.services.length > 1;
      return attempts > calls + 1 && !wasKilled
        ? [`charged without a call: ${key} has ${attempts} attempts and ${calls} calls`]
        : [];
    });
  }
}
