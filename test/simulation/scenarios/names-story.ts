// A service with named alarms on simulated nodes.
import type { DescMethod } from "@bufbuild/protobuf";
import type { KeyStep, NamedAlarm } from "../../../src/api/key-states.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { unknownMethodError } from "../../../src/rpc/errors.ts";
import type { Alarms } from "../../../src/actors/alarms/alarms.ts";
import { NAMED_ALARM_ROWS, type StoredAlarm } from "../../../src/actors/alarms/stored-alarm.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { PlainProcess } from "../states/plain-process.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { KEY, PREFIX, StepStory } from "./step-story.ts";

export const HOUR_MS = 3_600_000;
export const ROW = NAMED_ALARM_ROWS + KEY;

export type Step = KeyStep<null>;
export type Policies = Record<string, Omit<NamedAlarm<object>, "run">>;

/** A service whose messages are words such as `charge:1000`, `cancel:charge`, `plain:0` and `delete`. */
export class Service {
  /** The alarms' names and "message", in the order of their steps. */
  readonly steps: string[] = [];
  readonly failing = new Set<string>();
  onAlarm: (name: string, step: Step) => unknown = () => {};

  runnerWith(policies: Policies): KeyStateRunner {
    const handlerOf = (name: string) => async (_: object, step: Step) => {
      this.steps.push(name);
      await this.onAlarm(name, step);
      if (this.failing.has(name)) throw new Error(`${name} is broken`);
    };
    const alarms = Object.entries(policies).map(([name, policy]) => [
      name,
      { ...policy, run: handlerOf(name) },
    ]);
    const onMessage = (_: object, data: Uint8Array, step: Step) => {
      this.steps.push("message");
      for (const [word = "", value] of textOf(data)
        .split(" ")
        .map((each) => each.split(":"))) {
        if (word === "time") return String(step.alarmTimeOf(`${value}`)?.getTime());
        if (word === "delete") step.delete();
        else if (word === "cancel") step.cancelAlarm(value);
        else if (value !== undefined)
          step.setAlarm(Number(value), word === "plain" ? undefined : word);
      }
      return "";
    };
    const keyState = {
      initial: {},
      onMessage,
      onAlarm: handlerOf("plain"),
      alarms: Object.fromEntries(alarms),
    };
    return stepRunnerOf({ keyStates: { [PREFIX]: keyState } });
  }

  count(name: string): number {
    return this.steps.filter((step) => step === name).length;
  }
}

export class NamesStory extends StepStory {
  readonly service: Service;

  constructor(
    policies: Policies = { charge: {}, renew: {} },
    options: Partial<ClusterOptions> = {},
  ) {
    const service = new Service();
    super(options, { stepRunner: service.runnerWith(policies) });
    this.service = service;
  }

  get named(): Record<string, StoredAlarm> | null {
    const [entry] = this.value(this.client.core.log.get(ROW));
    return entry === undefined ? null : JSON.parse(entry.value);
  }

  get alarms(): Alarms {
    return this.client.core.alarms as Alarms;
  }

  get counts() {
    return this.value(this.alarms.count({})).prefixes[0];
  }

  list(query: { retrying?: boolean; limit?: number; after?: string } = {}) {
    return this.value(
      this.alarms.admin.list({ prefix: "", after: "", phases: [], limit: 0, ...query }, {}),
    );
  }

  retry(): number {
    return this.value(this.alarms.admin.retry({ prefix: PREFIX, after: "" }, {})).retried;
  }

  untilCount(name: string, count: number, withinMs: number): number {
    return this.until(`${count} of ${name}`, withinMs, () => this.service.count(name) >= count);
  }

  /** Makes a node respond to these methods as a release that lacks them. */
  dropMethod({ address, machine, core }: SimulatedNode, ...methods: DescMethod[]): void {
    const refuse = ({ name }: DescMethod) => Promise.reject(unknownMethodError(`/${name}`));
    const routes = core.routes.map((route) =>
      methods.includes(route.method) ? { ...route, handle: () => refuse(route.method) } : route,
    );
    this.cluster.network.listen(address, machine, routes, core.streamRoutes);
  }

  /** Starts an attached process with these names. */
  attach(policies: Policies): PlainProcess {
    const process = new PlainProcess(this.cluster, this.client, {
      steps: this.service.runnerWith(policies),
    });
    this.value(process.member.start());
    return process;
  }
}
