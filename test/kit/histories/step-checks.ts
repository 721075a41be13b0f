// Checks promises 41 to 46 on a history of steps. Imports nothing of src.
import {
  type KeyCommit,
  type KeyEnd,
  REJECTION_CODE,
  type StepHistory,
  type StepMessage,
  type StepRun,
} from "./step-history.ts";

/** Each kind of violation, with its promise. */
const PROMISES = {
  "unstored state": 41,
  overlap: 41,
  stale: 41,
  lost: 42,
  "reply before the commit": 42,
  "not together": 42,
  "failed step stored": 42,
  "wrong version": 43,
  "wrong answer": 44,
  "rejected step stored": 44,
  doubled: 45,
  "not done, but stored": 45,
  early: 46,
  "replaced alarm": 46,
  "never rang": 46,
} as const;

/** An owner's clock may run this much faster than the history's time. */
const MAX_CLOCK_RATE = 1.05;

export type StepViolation = keyof typeof PROMISES;

/** The alarm that the stored steps have left. */
interface ExpectedAlarm {
  readonly setter: StepRun;
  /** The earliest time of day for its handler. */
  readonly dueAt: number;
  /** Its time in the setter's commit. */
  readonly storedAt: number | undefined;
}

/** A version of a state. */
interface Version extends Pick<KeyCommit, "at" | "seenAt"> {
  readonly writer: string;
  /** The step that has stored it; null after a direct write. */
  readonly run: StepRun | null;
  readonly alarm: ExpectedAlarm | null;
}

const NO_STATE: Version = { writer: "", run: null, alarm: null, at: -Infinity, seenAt: -Infinity };

/** Returns the violations, each as `PROMISE KIND: KEY: DETAILS`. */
export function stepViolations({ runs, messages, commits, ends }: StepHistory): string[] {
  const byKey = <T extends { key: string }>(all: readonly T[]) => {
    const groups = Map.groupBy(all, ({ key }) => key);
    return (key: string) => groups.get(key) ?? [];
  };
  const [runsOf, messagesOf] = [byKey(runs), byKey(messages)];
  const [commitsOf, endsOf] = [byKey(commits), byKey(ends)];
  const keys = new Set([runs, messages, commits, ends].flat().map(({ key }) => key));
  return [...keys].flatMap((key) => {
    const [end = { key, writer: "", alarm: "none" }] = endsOf(key);
    return new KeyChecker(key, runsOf(key), messagesOf(key)).check(commitsOf(key), end);
  });
}

/** Replays the commits of one key, and then compares the handlers' logs and the senders' results with them. */
class KeyChecker {
  readonly #violations: string[] = [];
  readonly #versions: Version[] = [NO_STATE];
  readonly #runs: ReadonlyMap<string, StepRun>;
  readonly #messages: ReadonlyMap<string | undefined, StepMessage>;
  /** The stored alarm that the commits so far have left. */
  #alarmRow: KeyCommit["alarm"] = null;
  /** The times of the retries that attempts have stored. */
  readonly #retryTimes = new Set<number | undefined>();

  constructor(
    private readonly key: string,
    runs: readonly StepRun[],
    messages: readonly StepMessage[],
  ) {
    this.#runs = new Map(runs.map((run) => [run.id, run]));
    this.#messages = new Map(messages.map((message) => [message.id, message]));
  }

  check(commits: readonly KeyCommit[], end: KeyEnd): string[] {
    for (const commit of commits) this.#replay(commit);
    for (const run of this.#runs.values()) this.#checkRun(run);
    for (const message of this.#messages.values()) this.#checkMessage(message);
    this.#checkOverlaps();
    this.#checkEnd(end);
    return this.#violations;
  }

  get #newest(): Version {
    return this.#versions.at(-1) as Version;
  }

  #report(kind: StepViolation, details: string): void {
    this.#violations.push(`${PROMISES[kind]} ${kind}: ${this.key}: ${details}`);
  }

  #replay(commit: KeyCommit): void {
    const { writer } = commit;
    if (commit.alarm !== undefined) this.#alarmRow = commit.alarm;
    const { at, attempts } = commit.alarm ?? {};
    if (at !== undefined && attempts !== undefined) this.#retryTimes.add(at);
    if (writer === undefined) this.#checkAlarmAlone(commit);
    else if (writer !== "" && this.#versions.some((version) => version.writer === writer))
      this.#report("wrong version", `the state of ${writer} has two versions`);
    else this.#addVersion(writer, commit);
  }

  #addVersion(writer: string, commit: KeyCommit): void {
    const run = commit.isDirect ? null : this.#authorOf(commit);
    let { alarm } = this.#newest;
    if (run !== null) alarm = this.#checkStoredStep(run, commit);
    else if (writer === "") alarm = null;
    this.#versions.push({ writer, run, alarm, at: commit.at, seenAt: commit.seenAt });
  }

  #authorOf({ writer = "", at }: KeyCommit): StepRun | null {
    const run = writer === "" ? this.#deleterAt(at) : this.#runs.get(writer);
    if (run === undefined)
      this.#report("wrong version", `no step has made ${writer || "the deletion"} at ${at}`);
    return run ?? null;
  }

  /** A deletion names no writer. Of the steps that may have made it, returns the last of those that fit their results best. */
  #deleterAt(at: number): StepRun | undefined {
    const rank = (run: StepRun): number => {
      const message = this.#messages.get(run.message);
      if (message === undefined) return 1;
      if (message.text === run.id) return 2;
      return message.outcome === "unknown" && this.#versionsOf(message).length === 0 ? 1 : 0;
    };
    return [...this.#runs.values()]
      .filter((run) => run.verb === "delete" && run.saw === this.#newest.writer && run.at <= at)
      .sort((a, b) => rank(a) - rank(b) || a.at - b.at)
      .at(-1);
  }

  #versionsOf({ id }: StepMessage): Version[] {
    return this.#versions.filter(({ run }) => run?.message === id);
  }

  /** Returns the alarm after the step. */
  #checkStoredStep(run: StepRun, commit: KeyCommit): ExpectedAlarm | null {
    const { writer, alarm } = this.#newest;
    const isAlarm = run.message === undefined;
    if (run.saw !== writer) {
      const details = `${describe(run)} was stored over ${writer || "no state"}, which it has not seen`;
      this.#report(isAlarm ? "replaced alarm" : "lost", details);
    }
    if (run.verb === "throw") this.#report("failed step stored", describe(run));
    if (run.verb === "reject") this.#report("rejected step stored", describe(run));
    if (run.verb === "set") {
      const { wallAt = run.at, delayMs = 0, setBackMs = 0 } = run;
      const dueAt = wallAt + delayMs - setBackMs;
      // A due time leaves a failing alarm its count and its pause.
      const mayKeep = delayMs <= setBackMs && this.#alarmRow?.attempts !== undefined;
      // A step that sets the stored alarm's millisecond again has no change to write.
      // The owner adds the delay to its time between the handler's start and the commit.
      const latestAt = wallAt + (commit.at - run.at) * MAX_CLOCK_RATE + 1 + delayMs;
      const { at = Number.NaN, attempts } = this.#alarmRow ?? {};
      const isUnchanged = attempts === undefined && at >= dueAt && at <= Math.ceil(latestAt);
      const storedAt = (mayKeep || isUnchanged ? this.#alarmRow : commit.alarm)?.at;
      if (storedAt === undefined) this.#report("not together", `${describe(run)} lacks its alarm`);
      return { setter: run, dueAt, storedAt };
    }
    if (isAlarm || run.verb === "cancel" || run.verb === "delete") {
      if (this.#alarmRow) this.#report("not together", `${describe(run)} has left the alarm`);
      return null;
    }
    if (commit.alarm !== undefined)
      this.#report("not together", `${describe(run)} has changed the alarm`);
    return alarm;
  }

  /** Without its state an alarm only counts an attempt, takes one back, or is dropped after a direct deletion. */
  #checkAlarmAlone({ alarm, at }: KeyCommit): void {
    const expected = this.#newest.alarm;
    // If an outage has excused the attempt before, taking one back leaves the time of that attempt's retry.
    const isTakenBack = alarm?.at === expected?.storedAt || this.#retryTimes.has(alarm?.at);
    const isAllowed = alarm
      ? expected !== null && (alarm.attempts !== undefined || isTakenBack)
      : expected === null;
    if (!isAllowed)
      this.#report("not together", `no step has made the alarm ${JSON.stringify(alarm)} at ${at}`);
  }

  #checkRun(run: StepRun): void {
    const seen = this.#versions.findLast(({ writer, at }) => writer === run.saw && at <= run.at);
    if (seen === undefined) this.#report("unstored state", describe(run));
    else if (run.message === undefined) this.#checkRing(run, seen);
  }

  #checkRing(run: StepRun, { alarm, writer }: Version): void {
    const earlyMs = (alarm?.dueAt ?? 0) - (run.wallAt ?? run.at) - (run.setBackMs ?? 0);
    if (alarm === null || writer === "")
      this.#report("replaced alarm", `${describe(run)}, whose key had no alarm`);
    else if (earlyMs > 0)
      this.#report(
        "early",
        `${describe(run)}, ${earlyMs} ms before the time of ${alarm.setter.id}`,
      );
  }

  #checkMessage(message: StepMessage): void {
    const { id, outcome, code } = message;
    const versions = this.#versionsOf(message);
    if (versions.length > 1)
      this.#report("doubled", `${id} was stored by ${versions.map(({ run }) => run?.id)}`);
    if (outcome === "unknown") return;
    if (outcome !== "replied" && versions.length > 0)
      this.#report("not done, but stored", `${id} has ended with ${outcome}, ${code}`);
    if (outcome === "not done") return;
    const run = this.#runs.get(message.text ?? "");
    if (run?.message !== id || !isAnswerOf(run, message))
      this.#report("wrong answer", `no step has given ${JSON.stringify(message)}`);
    else if (isChange(run)) this.#checkCommit(run, message);
    else this.#checkFreshness(run, message);
  }

  #checkCommit(run: StepRun, { endedAt }: StepMessage): void {
    const version = this.#versions.find((each) => each.run === run);
    if (version === undefined) this.#report("lost", `${describe(run)} has replied`);
    else if (version.at > endedAt)
      this.#report("reply before the commit", `${describe(run)}, by ${version.at - endedAt} ms`);
  }

  /** An answer without a commit must come from a state that was the newest at a moment of its call. */
  #checkFreshness(run: StepRun, { sentAt, endedAt }: StepMessage): void {
    const wasNewest = ({ writer, at }: Version, i: number) =>
      writer === run.saw && at <= endedAt && this.#storedBy(this.#versions[i + 1]) >= sentAt;
    if (!this.#versions.some(wasNewest)) this.#report("stale", describe(run));
  }

  /** The first time at which a user knew that the version was stored. */
  #storedBy(version: Version | undefined): number {
    const message = this.#messages.get(version?.run?.message);
    const repliedAt = message?.outcome === "replied" ? message.endedAt : Infinity;
    return Math.min(version?.seenAt ?? Infinity, repliedAt);
  }

  /** No step that counts may begin between another step and its commit. A former owner's late step does not count. */
  #checkOverlaps(): void {
    const answered = [...this.#messages.values()].map(({ text = "" }) => this.#runs.get(text));
    const counting = new Set([...answered, ...this.#versions.map(({ run }) => run)]);
    for (const { run, at } of this.#versions) {
      const next =
        run && counting.values().find((each) => each && run.at < each.at && each.at < at);
      if (run && next)
        this.#report("overlap", `${describe(next)} began before the commit of ${describe(run)}`);
    }
  }

  #checkEnd(end: KeyEnd): void {
    const { writer, alarm } = this.#newest;
    if (end.writer !== writer)
      this.#report("wrong version", `the key has "${end.writer}", but its watcher "${writer}"`);
    const isMissing = end.alarm === "none" && alarm !== null;
    if (isMissing || end.alarm === "pending")
      this.#report("never rang", `the alarm of ${alarm?.setter.id} is listed as ${end.alarm}`);
  }
}

/** Whether the step needs a commit. */
function isChange({ verb, saw }: StepRun): boolean {
  return verb === "delete" ? saw !== "" : verb !== "read" && verb !== "reject";
}

function isAnswerOf({ verb }: StepRun, { outcome, code }: StepMessage): boolean {
  if (verb === "reject") return outcome === "rejected" && code === REJECTION_CODE;
  return verb !== "throw" && outcome === "replied";
}

function describe({ id, verb, message = "the alarm", saw, at }: StepRun): string {
  return `${id} (${verb} for ${message}, on ${saw || "the initial state"}, at ${at})`;
}
