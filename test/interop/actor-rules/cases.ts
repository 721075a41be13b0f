// README.md explains the scripts, and scripted-actor.ts has the policy of each alarm's name.
import { LONG } from "../../kit/long.ts";
import { type Attempt, type Case, call, pass, passEndlessly, pending, ring } from "./case.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const FAILED = "handler_failed";

/** The attempts of one alarm, from the first. */
function attemptsAt(name: string, ...times: number[]): Attempt[] {
  return times.map((ms, index) => [name, index + 1, ms]);
}

/** Fires an alarm that is set to `ms` and always fails. */
function failRings(name: string, count: number, ms: number) {
  return Array.from({ length: count }, (_, index) => ring(name, FAILED, [name, index + 1, ms]));
}

const ATTEMPTS: Case[] = [
  {
    name: "an alarm ends after its last attempt, though the next would succeed",
    moves: [
      call("on:twice:fail-until:3,add set:twice:0", "0"),
      pass(300, ...attemptsAt("twice", 0, 40)),
      pending(),
      ring("twice", "not_found"),
      call("", "0"),
    ],
  },
  {
    name: "an alarm that has ended starts again with its first attempt",
    moves: [
      call("on:twice:fail set:twice:0", "0"),
      pass(100, ...attemptsAt("twice", 0, 40)),
      call("on:twice:add set:twice:0", "0"),
      pass(0, ["twice", 1, 100]),
      call("", "1"),
    ],
  },
  {
    name: "a rejection in an alarm is a failed attempt",
    moves: [
      call("on:twice:reject-below:1 set:twice:0", "0"),
      pass(100, ...attemptsAt("twice", 0, 40)),
      pending(),
    ],
  },
  {
    name: "the limit also counts attempts that a test fires",
    moves: [
      call(`on:twice:fail set:twice:${HOUR}`, "0"),
      ...failRings("twice", 2, HOUR),
      ring("twice", "not_found"),
    ],
  },
  {
    name: "the alarm without a name has no limit of attempts",
    moves: [call(`on:plain:fail set:plain:${HOUR}`, "0"), ...failRings("plain", 12, HOUR)],
  },
  ...["plain", "a"].map((name) => ({
    name: `a delay of 0 keeps the count of the failing alarm ${name}`,
    moves: [
      call(`on:${name}:fail set:${name}:${HOUR}`, "0"),
      ring(name, FAILED, [name, 1, HOUR]),
      pass(0),
      ...[2, 3].flatMap((attempt) => [call(`set:${name}:0`, "0"), pass(0, [name, attempt, HOUR])]),
    ],
  })),
  {
    name: "a later time, and a cancellation, end the count",
    moves: [
      call("on:slow:fail set:slow:0", "0"),
      pass(0, ["slow", 1, 0]),
      call("set:slow:50", "0"),
      pass(50, ["slow", 1, 50]),
      call("cancel:slow", "0"),
      call("set:slow:0", "0"),
      pass(0, ["slow", 1, 50]),
    ],
  },
];

const PAUSES: Case[] = [
  {
    name: "the pause doubles up to the longest, until an attempt succeeds",
    moves: [
      call("on:quick:add,fail-until:5 set:quick:0", "0"),
      pass(400, ...attemptsAt("quick", 0, 40, 120, 220, 320)),
      call("", "1"),
    ],
  },
  {
    name: "pauses of hours double too",
    moves: [
      call("on:slow:fail set:slow:0", "0"),
      pass(0, ["slow", 1, 0]),
      pending({ slow: HOUR }),
      ...[
        [1, 2],
        [3, 4],
        [7, 5],
      ].flatMap(([hour = 0, pause = 0], index) => [
        ring("slow", FAILED, ["slow", index + 2, hour * HOUR]),
        pass(0),
        pending({ slow: pause * HOUR }),
      ]),
    ],
  },
  {
    name: "a call fires no alarm during its pause, and a past time keeps the pause",
    moves: [
      call("on:slow:fail set:slow:0", "0"),
      pass(0, ["slow", 1, 0]),
      call("past:slow", "0"),
      pass(100),
      pending({ slow: HOUR - 100 }),
    ],
  },
  {
    name: "a delay of 0 ends the pause, and the next pause is longer",
    moves: [
      call("on:slow:fail set:slow:0", "0"),
      pass(0, ["slow", 1, 0]),
      call("set:slow:0", "0"),
      pass(0, ["slow", 2, 0]),
      pending({ slow: 2 * HOUR }),
    ],
  },
  {
    name: "by default the first pause is a second",
    moves: [call("on:a:fail-until:2 set:a:0", "0"), pass(1_000, ...attemptsAt("a", 0, 1_000))],
  },
  {
    name: "by default the longest pause is 10 minutes, and the attempts have no limit",
    moves: [
      call("on:a:fail set:a:600000", "0"),
      ...failRings("a", 12, 600_000),
      pass(0),
      pending({ a: 600_000 }),
    ],
  },
  {
    name: "a longest pause below a second is also the first",
    moves: [
      call("on:eager:fail-until:3 set:eager:0", "0"),
      pass(80, ...attemptsAt("eager", 0, 40, 80)),
    ],
  },
  {
    name: "a first pause above 10 minutes is also the longest",
    moves: [
      call("on:daily:fail set:daily:0", "0"),
      pass(0, ["daily", 1, 0]),
      ring("daily", FAILED, ["daily", 2, DAY]),
      pass(0),
      pending({ daily: DAY }),
    ],
  },
  {
    name: "the pauses of the alarm without a name double up to ten minutes",
    isOffline: true,
    moves: [
      call("on:plain:fail set:plain:0", "0"),
      pass(
        HOUR / 2,
        ...attemptsAt(
          "plain",
          ...[0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 1023, 1623].map((s) => s * 1e3),
        ),
      ),
    ],
  },
];

const ORDER: Case[] = [
  {
    name: "alarms fire by time, then by name, and the one without a name first",
    moves: [
      call(`set:b:100 set:a:100 set:plain:100 set:twice:50 set:slow:${HOUR}`, "0"),
      pass(100, ["twice", 1, 50], ["plain", 1, 100], ["a", 1, 100], ["b", 1, 100]),
      pending({ slow: HOUR - 100 }),
    ],
  },
  {
    name: "an alarm that another sets fires in the same passing of time, behind those that are due",
    moves: [
      call("on:a:set:twice:0 on:twice:set:plain:30 set:a:20 set:b:20", "0"),
      pass(50, ["a", 1, 20], ["b", 1, 20], ["twice", 1, 20], ["plain", 1, 50]),
    ],
  },
  {
    name: "a failing alarm delays no other, and stores none of its changes",
    moves: [
      call("on:slow:add,set:b:0,fail on:twice:add set:slow:0 set:twice:30", "0"),
      pass(100, ["slow", 1, 0], ["twice", 1, 30]),
      call("", "1"),
    ],
  },
  {
    name: "an alarm cancels one that is due",
    moves: [call("on:a:cancel:b set:a:20 set:b:20", "0"), pass(50, ["a", 1, 20]), pending()],
  },
  {
    name: "a test fires one name, and no earlier alarm",
    moves: [
      call(`set:a:${HOUR} set:b:${2 * HOUR}`, "0"),
      ring("b", "ok", ["b", 1, 2 * HOUR]),
      ring("b", "not_found"),
      ring("a", "ok", ["a", 1, 2 * HOUR]),
    ],
  },
  {
    name: "a monthly alarm fires on days 30, 60 and 90",
    isOffline: true,
    moves: [
      call(`on:a:add,set:a:${30 * DAY} set:a:${30 * DAY}`, "0"),
      pass(100 * DAY, ["a", 1, 30 * DAY], ["a", 1, 60 * DAY], ["a", 1, 90 * DAY]),
      pending({ a: 20 * DAY }),
      call("", "3"),
    ],
  },
  {
    name: "alarms that set each other without a delay end the passing of time with an error",
    isOffline: true,
    moves: [
      call("on:a:set:b:0 on:b:set:a:0 set:a:5", "0"),
      passEndlessly(DAY, (index) => [index % 2 === 0 ? "a" : "b", 1, 5]),
    ],
  },
];

/** It costs Python several seconds. */
const DENSE_CHAIN: Case = {
  name: "an alarm of each millisecond ends the passing of a day with an error",
  isOffline: true,
  moves: [call("on:a:set:a:1 set:a:0", "0"), passEndlessly(DAY, (index) => ["a", 1, index])],
};

const [ONE, TWO] = [{ id: "one" }, { id: "two" }];

const IDS: Case[] = [
  {
    name: "a retry gets the first result, and has no effect",
    moves: [call("add", "1", ONE), call("add", "2", TWO), call("add", "1", ONE), call("add", "3")],
  },
  {
    name: "an id with other arguments is a conflict",
    moves: [call("add", "1", ONE), call("add add", "conflict", ONE), call("", "1")],
  },
  {
    name: "a rejection is final for its id, and a new id can succeed",
    moves: [
      call("reject-below:1 add", "rejected", ONE),
      call("add", "1"),
      call("reject-below:1 add", "rejected", ONE),
      call("reject-below:1 add", "2", TWO),
    ],
  },
  {
    name: "a failure is not remembered",
    moves: [
      call("fail-below:1 add", FAILED, ONE),
      call("add", "1"),
      call("fail-below:1 add", "2", ONE),
    ],
  },
  {
    name: "an id is forgotten after its ttl",
    moves: [
      call("add", "1", { id: "one", ttlMs: 1_000 }),
      pass(1_500),
      call("add", "2", { id: "one", ttlMs: 1_000 }),
    ],
  },
  {
    name: "by default an id lasts a day from its first call",
    isOffline: true,
    moves: [
      call("add", "1", ONE),
      pass(DAY - 1),
      call("add", "1", ONE),
      pass(1),
      call("add", "2", ONE),
    ],
  },
  {
    name: "an invalid id, and a result that is too large for one, store nothing",
    moves: [
      call("add", "too_large", { id: "é".repeat(129) }),
      call("add", "invalid_argument", { id: "one", ttlMs: 3_651 * DAY }),
      call("add huge", "too_large", ONE),
      call("add", "1", ONE),
    ],
  },
];

const DELETION: Case[] = [
  {
    name: "a deletion drops the state and all alarms, also a failing one with its count",
    moves: [
      call(`add on:slow:fail set:slow:0 set:plain:${HOUR} set:a:${HOUR}`, "1"),
      pass(0, ["slow", 1, 0]),
      call("delete", "1"),
      pending(),
      call("set:slow:0", "0"),
      pass(0, ["slow", 1, 0]),
    ],
  },
  {
    name: "no alarm fires after an alarm has deleted the actor",
    moves: [
      call("add on:a:delete set:a:20 set:b:20", "1"),
      pass(100, ["a", 1, 20]),
      pending(),
      call("", "0"),
    ],
  },
  {
    name: "ids outlast a deletion, so a retry does not revive the actor",
    moves: [
      call(`add set:a:${HOUR}`, "1", ONE),
      call("delete", "1"),
      call(`add set:a:${HOUR}`, "1", ONE),
      pending(),
      call("", "0"),
    ],
  },
];

export const CASES: readonly Case[] = [
  ...ATTEMPTS,
  ...PAUSES,
  ...ORDER,
  ...(LONG ? [DENSE_CHAIN] : []),
  ...IDS,
  ...DELETION,
];
