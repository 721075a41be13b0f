// "Tasks" of src/client/DESIGN.md.
import type { Call, Case, Fields, Range, Step } from "../case.ts";
import { ATTACHMENT, listing, NODE, RENEWAL } from "./attached-node.ts";
import { renewsGroups } from "./claim-kinds.ts";
import { DONE } from "./responses.ts";

const name = "orders";
const FAILED: Step = { notices: "failed attempt: canceled", afterMs: 0 };

/** The pause after a task's failure of this number, counted from 1. */
function pauseAfter(failure: number): Range {
  const max = Math.min(60_000, 1_000 * 2 ** (failure - 1));
  return { min: max / 2, max };
}

/** The attempts `first` to `last`, which fail. Each but the first follows its back-off. */
function failing(notices: string, first: number, last: number): Step[] {
  return Array.from({ length: last - first + 1 }, (_, index): Step[] => [
    index === 0 ? { notices } : { notices, afterMs: pauseAfter(first + index - 1) },
    FAILED,
  ]).flat();
}

/** The node grants the lock with this token, and renews it. */
function locked(token: string, timing: { afterMs?: Range } = {}): Step[] {
  const respond = { message: { token, lease: "64s" } };
  return [{ request: "AcquireLock", with: { name, token: null }, ...timing, respond }];
}

const LOCK_RENEWALS = renewsGroups("64s");

const GRANTS = listing({ leader: "7", shard: "7" });

/** An attached process that gets the leadership and the shard with its next renewal. */
const ATTACHED: readonly Step[] = [
  ...NODE,
  { call: "attach", returns: null },
  { passMs: 100 },
  { whenever: "RenewAttachment", respond: GRANTS },
];

/** Each kind of task, with the steps that start it under the token 7. */
const KINDS = [
  { call: { call: "whileLeader" }, role: "leading", counter: "leader", granted: [] },
  { call: { call: "whileOwner", key: "k" }, role: "owning", counter: "owner", granted: [] },
  { call: { call: "whileLocked", name }, role: "holding", counter: "lock", granted: locked("7") },
] as const satisfies { call: Call; role: string; counter: string; granted: readonly Step[] }[];

const NO_FAILURES: Fields = { leader: null, owner: null, lock: null, leaderKeepsFailing: null };

function reporting(fields: Fields): { with: Fields } {
  return { with: { taskFailures: { ...NO_FAILURES, ...fields } } };
}

export const TASKS: readonly Case[] = [
  ...KINDS.map(({ call, role, counter, granted }): Case => ({
    name: `each failure of a ${call.call} task aborts that attempt's signal with canceled, and renewals count it`,
    steps: [
      [...ATTACHED, LOCK_RENEWALS],
      { ...call, failures: 2, returns: null },
      granted,
      failing(`${role} under 7`, 1, 2),
      { notices: `${role} under 7`, afterMs: pauseAfter(2) },
      { passMs: 5_000 },
      { ...RENEWAL, ...reporting({ [counter]: "2" }), respond: GRANTS },
    ],
  })),
  {
    name: "renewals of a process with onSend say whether it also has a whileLeader task",
    steps: [
      NODE,
      { call: "attach", onSend: true, returns: null },
      { passMs: 100 },
      {
        ...RENEWAL,
        with: { roles: { leads: true, handlesSend: true, hasLeaderTask: null } },
        respond: listing({}),
      },
      { call: "whileLeader", returns: null },
      { passMs: 100 },
      {
        ...RENEWAL,
        with: { roles: { leads: true, handlesSend: true, hasLeaderTask: true } },
        respond: listing({}),
      },
    ],
  },
  {
    name: "a new attachment counts the failures of tasks from its own start",
    steps: [
      ATTACHED,
      { call: "whileLeader", failures: 1, returns: null },
      failing("leading under 7", 1, 1),
      { notices: "leading under 7" },
      { ...RENEWAL, ...reporting({ leader: "1" }), respond: { error: "claim_lost" } },
      { notices: "no longer leading" },
      { request: "Attach", respond: { message: { ...ATTACHMENT, attachment: "second" } } },
      {
        ...RENEWAL,
        with: { attachment: "second", sequence: "1", taskFailures: NO_FAILURES },
        respond: "nothing",
      },
    ],
  },
  {
    name: "renewals report that a whileLeader task keeps failing, from its fifth failure until an attempt has run for a minute",
    steps: [
      NODE,
      { call: "attach", returns: null },
      { passMs: 100 },
      { whenever: "RenewAttachment", respond: listing({}) }, // ends the task, and so fails the case
      {
        whenever: "RenewAttachment",
        with: { taskFailures: { leaderKeepsFailing: null } },
        respond: GRANTS,
      },
      { call: "whileLeader", failures: 5, returns: null },
      failing("leading under 7", 1, 5),
      {
        ...RENEWAL,
        ...reporting({ leader: "5", leaderKeepsFailing: true }),
        afterMs: { min: 0, max: 4_000 },
        respond: GRANTS,
      },
      { whenever: "RenewAttachment", respond: GRANTS },
      { notices: "leading under 7" },
      {
        ...RENEWAL,
        ...reporting({ leader: "5" }),
        afterMs: { min: 60_000, max: 64_000 },
        respond: GRANTS,
      },
    ],
  },
  {
    name: "after five failures a whileLocked task releases its lock, and waits for it again after its back-off",
    steps: [
      LOCK_RENEWALS,
      { call: "whileLocked", name, failures: 10, returns: null },
      locked("7"),
      failing("holding under 7", 1, 5),
      { request: "ReleaseLock", with: { name, token: "7" }, afterMs: 0, respond: DONE },
      locked("8", { afterMs: pauseAfter(5) }),
      // These five failures take less than five minutes, so the task keeps the lock.
      failing("holding under 8", 6, 10),
      { notices: "holding under 8", afterMs: pauseAfter(10) },
    ],
  },
];
