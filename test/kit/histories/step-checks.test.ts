import { expect, test } from "bun:test";
import { stepViolations, type StepViolation } from "./step-checks.ts";
import {
  type KeyCommit,
  type KeyEnd,
  REJECTION_CODE,
  type StepMessage,
  type StepRun,
  type StepVerb,
} from "./step-history.ts";

const key = "games/1";

/** The history of one key. The step of the message `m1` has the id `m1!`. */
class Story {
  readonly runs: StepRun[] = [];
  readonly messages: StepMessage[] = [];
  readonly commits: KeyCommit[] = [];
  end: Partial<KeyEnd> = {};

  /** A message that is sent at `at`, whose handler begins 1 ms later, and whose call takes 5 ms. */
  send(id: string, at: number, verb: StepVerb, saw: string, result: Partial<StepMessage> = {}) {
    this.runs.push({ id: `${id}!`, key, message: id, saw, verb, at: at + 1, delayMs: 100 });
    const times = { sentAt: at, endedAt: at + 5 };
    const text = ["not done", "unknown"].includes(`${result.outcome}`) ? undefined : `${id}!`;
    this.messages.push({ id, key, ...times, outcome: "replied", text, ...result });
    return this;
  }

  run(id: string, at: number, saw: string, more: Partial<StepRun> = {}) {
    this.runs.push({ id, key, saw, verb: "write", at, ...more });
    return this;
  }

  commit(at: number, change: Partial<KeyCommit>) {
    this.commits.push({ key, at, seenAt: at + 1, ...change });
    return this;
  }

  ending(end: Partial<KeyEnd>) {
    this.end = end;
    return this;
  }

  /** The kinds of its violations. */
  check(): string[] {
    const writer = this.commits.findLast((each) => each.writer !== undefined)?.writer ?? "";
    const ends = [{ key, writer, alarm: "none", ...this.end } as const];
    return stepViolations({ ...this, ends }).map((line) => line.slice(3, line.indexOf(":")));
  }
}

const REJECTED = { outcome: "rejected", code: REJECTION_CODE } as const;
const UNKNOWN = { outcome: "unknown" } as const;
const NOT_DONE = { outcome: "not done" } as const;
const ATTEMPT = { alarm: { at: 1_200, attempts: 1 } };
const FAILED = { alarm: "failed" } as const;

const written = () => new Story().send("a", 0, "write", "").commit(2, { writer: "a!" });
/** The alarm is due at 101. */
const armed = () =>
  new Story().send("a", 0, "set", "").commit(2, { writer: "a!", alarm: { at: 102 } });
const rung = (at = 110) =>
  armed()
    .commit(at - 1, ATTEMPT)
    .run("r", at, "a!")
    .commit(at + 1, { writer: "r", alarm: null });
const overwritten = () => written().commit(10, { writer: "d", isDirect: true });

test("a step may leave the stored alarm only if it sets the same millisecond", () => {
  const setAgain = (delayMs: number, clock = {}) =>
    armed()
      .run("b!", 10, "a!", { verb: "set", message: "b", delayMs, ...clock })
      .commit(12, { writer: "b!" })
      .ending(FAILED);
  expect(setAgain(91.5).check()).not.toContain("not together");
  expect(setAgain(90).check()).not.toContain("not together"); // set just before the commit
  expect(setAgain(87.8).check()).toContain("not together");
  expect(setAgain(92.5).check()).toContain("not together");
  expect(setAgain(80, { wallAt: 20, setBackMs: 50 }).check()).not.toContain("not together");
  expect(setAgain(77.8, { wallAt: 20, setBackMs: 50 }).check()).toContain("not together");
});

test("a fast clock may reach the stored alarm's millisecond before a slow commit", () => {
  const setToNow = (commitAt: number) =>
    armed()
      .run("b!", 10, "a!", { verb: "set", message: "b", delayMs: 0 })
      .commit(commitAt, { writer: "b!" })
      .ending(FAILED);
  expect(setToNow(96).check()).not.toContain("not together");
  expect(setToNow(94).check()).toContain("not together");
});

test("an alarm that fires for the state after a direct deletion is a violation", () => {
  const story = armed()
    .commit(10, { writer: "", isDirect: true })
    .commit(20, { writer: "put", isDirect: true })
    .run("r", 120, "put");
  expect(story.check()).toEqual(["replaced alarm"]);
});

test.each<[string, Story]>([
  ["an alarm that rings", rung()],
  [
    "an attempt that is taken back",
    armed()
      .commit(105, ATTEMPT)
      .commit(106, { alarm: { at: 102 } })
      .ending(FAILED),
  ],
  [
    "a failed alarm",
    armed()
      .commit(105, { alarm: { attempts: 10 } })
      .ending(FAILED),
  ],
  [
    "a rejection and a failure",
    written().send("b", 10, "reject", "a!", REJECTED).send("c", 20, "throw", "a!", NOT_DONE),
  ],
  [
    "a step that runs again after a direct write",
    overwritten()
      .run("x", 20, "a!", { message: "b" })
      .send("b", 20, "write", "d")
      .commit(22, { writer: "b!" }),
  ],
  ["a read beside a direct write", overwritten().send("b", 10, "read", "a!")],
  [
    "a late commit of a call with an unknown outcome",
    written().send("b", 10, "write", "a!", UNKNOWN).commit(50, { writer: "b!" }),
  ],
  [
    "an attempt that runs after its alarm's cancellation",
    armed()
      .commit(105, ATTEMPT)
      .send("b", 110, "cancel", "a!")
      .commit(112, { writer: "b!", alarm: null })
      .run("r", 120, "a!"),
  ],
  [
    "an alarm that is dropped after a direct deletion",
    armed().commit(10, { writer: "", isDirect: true }).commit(20, { alarm: null }),
  ],
  [
    "two deletions, of which the second is stored",
    written()
      .send("b", 10, "delete", "a!", UNKNOWN)
      .send("c", 20, "read", "a!")
      .send("d", 30, "delete", "a!", UNKNOWN)
      .commit(32, { writer: "" })
      .send("e", 40, "delete", ""),
  ],
])("%s: no violation", (_, story) => {
  expect(story.check()).toEqual([]);
});

test.each<[string, StepViolation, Story]>([
  [
    "a handler sees the state of a failed step",
    "unstored state",
    written().send("b", 10, "throw", "a!", NOT_DONE).run("x", 20, "b!", { message: "c" }),
  ],
  [
    "a handler sees a state before its commit",
    "unstored state",
    written().run("x", 1, "a!", { message: "b" }),
  ],
  [
    "a commit lands after the next step",
    "overlap",
    written()
      .send("b", 10, "write", "a!", UNKNOWN)
      .send("c", 20, "read", "a!")
      .commit(50, { writer: "b!" }),
  ],
  ["a read misses a direct write", "stale", overwritten().send("b", 20, "read", "a!")],
  [
    "a rejection misses a direct write",
    "stale",
    overwritten().send("b", 20, "reject", "a!", REJECTED),
  ],
  [
    "a step overwrites a direct write",
    "lost",
    overwritten().send("b", 20, "write", "a!").commit(22, { writer: "b!" }),
  ],
  ["a step replies without a commit", "lost", written().send("b", 10, "write", "a!")],
  ["a deletion replies without a commit", "lost", written().send("b", 10, "delete", "a!")],
  [
    "a commit follows its reply",
    "reply before the commit",
    new Story().send("a", 0, "write", "").commit(6, { writer: "a!" }),
  ],
  [
    "a state is stored without its alarm",
    "not together",
    new Story().send("a", 0, "set", "").commit(2, { writer: "a!" }).ending(FAILED),
  ],
  [
    "a cancellation leaves the alarm",
    "not together",
    armed().send("b", 10, "cancel", "a!").commit(12, { writer: "b!" }),
  ],
  [
    "a write moves the alarm",
    "not together",
    armed()
      .send("b", 10, "write", "a!")
      .commit(12, { writer: "b!", alarm: { at: 900 } })
      .ending(FAILED),
  ],
  [
    "a failed step sets the alarm",
    "not together",
    armed()
      .commit(12, { alarm: { at: 12 } })
      .ending(FAILED),
  ],
  ["an alarm is deleted alone", "not together", armed().commit(12, { alarm: null }).ending(FAILED)],
  [
    "a step throws and is stored",
    "failed step stored",
    written().send("b", 10, "throw", "a!", UNKNOWN).commit(12, { writer: "b!" }),
  ],
  ["a change has two versions", "wrong version", written().commit(3, { writer: "a!" })],
  ["a state has no step", "wrong version", written().commit(10, { writer: "x" })],
  ["a deletion has no step", "wrong version", written().commit(10, { writer: "" })],
  ["the watcher misses the last version", "wrong version", written().ending({ writer: "x" })],
  [
    "a rejection has another code",
    "wrong answer",
    written().send("b", 10, "reject", "a!", { ...REJECTED, code: "other" }),
  ],
  ["a rejection arrives as a reply", "wrong answer", written().send("b", 10, "reject", "a!")],
  [
    "a sender gets another message's reply",
    "wrong answer",
    written().send("b", 10, "read", "a!", { text: "a!" }),
  ],
  [
    "a step rejects and is stored",
    "rejected step stored",
    written().send("b", 10, "reject", "a!", UNKNOWN).commit(12, { writer: "b!" }),
  ],
  [
    "a message is stored twice",
    "doubled",
    written().run("x", 3, "a!", { message: "a" }).commit(4, { writer: "x" }),
  ],
  [
    "a refused message is stored",
    "not done, but stored",
    written().send("b", 10, "write", "a!", NOT_DONE).commit(12, { writer: "b!" }),
  ],
  ["an alarm rings 1 ms before its time", "early", rung(100)],
  [
    "an alarm rings early by its owner's clock",
    "early",
    armed().run("r", 110, "a!", { wallAt: 90 }).ending(FAILED),
  ],
  ["an alarm rings again after its commit", "replaced alarm", rung().run("x", 120, "r")],
  [
    "an attempt is stored over its cancellation",
    "replaced alarm",
    armed()
      .send("b", 110, "cancel", "a!")
      .commit(112, { writer: "b!", alarm: null })
      .run("r", 120, "a!")
      .commit(121, { writer: "r" }),
  ],
  ["an alarm stays pending", "never rang", armed().ending({ alarm: "pending" })],
  ["an alarm is gone", "never rang", armed()],
])("%s: the checker finds %j", (_, violation, story) => {
  expect(story.check()).toEqual([violation]);
});
