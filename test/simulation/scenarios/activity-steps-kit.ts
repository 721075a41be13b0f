// Handlers that give whatever outcome a test dictates, without a client's checks. No attempt of an activity runs: a test
// stores the outcomes itself.
import type {
  ActivityHandlers,
  EndedActivity,
  StartedActivity,
  StepOutcome,
  StepRequest,
} from "../../../src/api/step-runner.ts";
import { type ActivityMarker, markerOf } from "../../../src/actors/activities/activity-marker.ts";
import {
  type ActivityOutcome,
  activityRowOf,
  endedActivity,
  formatActivity,
  inputRowOf,
  parseActivity,
  type StoredActivity,
} from "../../../src/actors/activities/stored-activity.ts";
import { NAMED_ALARM_ROWS, parseNamedAlarms } from "../../../src/actors/alarms/stored-alarm.ts";
import type { MemberSteps } from "../../../src/client/attach/delivery-runner.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { KEY, PREFIX } from "./step-story.ts";
import type { Story } from "./world.ts";

export type Change = Omit<StepOutcome, "reply">;

export const RESULT: ActivityOutcome = { kind: "result", result: "42" };
const POLICY = { attempts: Infinity, firstPauseMs: 1_000, longestPauseMs: 1_000, timeoutMs: 5_000 };

export function idOf(number: number): string {
  return `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
}

export function started(number: number, input = "null", name = "work"): StartedActivity {
  return { id: idOf(number), name, input };
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

/** Each step adds a word to the list `steps` in the state: "message", "alarm", "done" or "failed". */
export class ScriptedSteps implements MemberSteps {
  readonly prefixes = [PREFIX];
  /** "work" has both steps, and "bare" has none. */
  readonly declared = new Map<string, ActivityHandlers>([
    ["work", { hasDone: true, hasFailed: true }],
    ["bare", { hasDone: false, hasFailed: false }],
  ]);
  readonly requests: StepRequest[] = [];
  version = 1;
  hasNamedAlarm = false;
  onMessage: () => Change | Promise<Change> = () => ({});
  onAlarm: () => Change | Promise<Change> = () => ({});
  onEnd: (ended: EndedActivity) => Change | Promise<Change> = () => ({});

  get ends(): EndedActivity[] {
    return this.requests.flatMap(({ endedActivity }) => endedActivity ?? []);
  }

  versionOf = (): number => this.version;
  alarmTimeoutMs = (): number => 5_000;
  namedAlarms = () => (this.hasNamedAlarm ? new Map([["remind", POLICY]]) : undefined);
  maxConcurrentAlarms = (): undefined => undefined;
  activities = () => (this.declared.size > 0 ? this.declared : undefined);

  async run(request: StepRequest): Promise<StepOutcome> {
    const { data, endedActivity: ended } = request;
    this.requests.push(request);
    const other = data === null ? "alarm" : "message";
    const word = ended === undefined ? other : ended.failure ? "failed" : "done";
    const change = await (ended ? this.onEnd(ended) : data ? this.onMessage() : this.onAlarm());
    const { steps = [], ...rest } = JSON.parse(request.state ?? "{}");
    const state = change.delete ? undefined : JSON.stringify({ ...rest, steps: [...steps, word] });
    return { reply: new Uint8Array(), state, ...change };
  }
}

/** Calls one actor, and reads and writes its rows. */
export class ScriptedActor {
  constructor(
    private readonly story: Story,
    private readonly script: ScriptedSteps,
    private readonly node: () => SimulatedNode,
    readonly key = KEY,
  ) {}

  /** Sends a message whose step gives this change. No time passes. */
  start(change: Change, id?: string): Promise<string> {
    this.script.onMessage = () => change;
    return this.node()
      .core.owners.messages.send(this.key, "{}", id === undefined ? {} : { id })
      .then(textOf);
  }

  send(change: Change, id?: string): void {
    this.story.value(this.start(change, id));
  }

  /** The words of the stored steps; null without a state. */
  get steps(): string[] | null {
    return JSON.parse(this.read(this.key) ?? "{}").steps ?? null;
  }

  get marker(): ActivityMarker | null {
    return markerOf(parseNamedAlarms(this.read(NAMED_ALARM_ROWS + this.key) ?? "{}"));
  }

  rowOf(number: number): string {
    return activityRowOf({ key: this.key, id: idOf(number) });
  }

  activity(number: number): StoredActivity | null {
    const value = this.read(this.rowOf(number));
    return value === null ? null : parseActivity(value);
  }

  inputOf(number: number): string | null {
    return this.read(inputRowOf({ key: this.key, id: idOf(number) }));
  }

  /** Rewrites an activity's row, as another node does. */
  edit(number: number, edit: (activity: StoredActivity) => StoredActivity): void {
    this.put(this.rowOf(number), formatActivity(edit(this.activity(number) as StoredActivity)));
  }

  finish(number: number, outcome = RESULT, fields: Partial<StoredActivity> = {}): void {
    const now = this.node().machine.wallMicros() / 1e3;
    this.edit(number, (activity) => ({ ...endedActivity(activity, outcome, now), ...fields }));
  }

  read(row: string): string | null {
    return this.story.value(this.node().core.log.get(row))[0]?.value ?? null;
  }

  put(row: string, value: string): void {
    this.story.value(this.node().core.log.put(row, value));
  }
}
