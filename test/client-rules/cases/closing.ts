// "Closing" of src/client/DESIGN.md: the waits of signaled work, and work that ends itself.
import type { Call, Case, Range, Step } from "../case.ts";
import { CLAIM_KINDS, renewsGroups } from "./claim-kinds.ts";
import { DONE, WRITTEN } from "./responses.ts";
import { attachedWith, deliver, failure, finished, message, plain } from "./scripts.ts";
import { ACCEPTED, OPENED } from "./stream-node.ts";

type JobOptions = Omit<Extract<Call, { call: "schedule" }>, "call" | "name">;

const RUN = { time: "2025-01-01T00:00:00Z", attempt: 1 };
const PUT: Step = { request: "Put", respond: WRITTEN };
const LOCKED = { message: { token: "8", lease: "64s" } };
/** The time after which a signaled job's waits end. */
const STUCK_MS = 3_000;

/** Python notices the end of a thread a little later. */
function about(ms: number): Range {
  return { min: ms, max: ms + 100 };
}

/** A node at which every wait lasts. The cancellation of a wait for a lock or permit has no effect. */
export const WAITING_NODE: Step[] = [
  { whenever: "AcquireLock", respond: "nothing" },
  { whenever: "AcquireSemaphore", respond: "nothing" },
  { whenever: "CancelWait", respond: DONE },
  { whenever: "ReleaseSemaphore", respond: DONE },
  { whenever: "Get", respond: { message: {} } },
  { whenever: "WatchLog", respond: "opened" },
  { whenever: "WatchPrefix", respond: { message: { cursor: "c", synced: true }, next: "nothing" } },
  { whenever: "Subscribe", respond: { message: {}, next: "nothing" } },
  { whenever: "OpenStream", respond: OPENED },
  { whenever: "WriteStream", respond: ACCEPTED },
  { whenever: "ReadStream", respond: "nothing" },
  { whenever: "CloseStream", respond: DONE },
];

/** Declares a schedule, and starts its job. The node accepts it only with the second request, so no time passes. */
export function running(name: string, options: JobOptions, lease = "8s"): Step[] {
  const granted = { declared: true, run: RUN, lock: `schedule/${name}`, token: "7", lease };
  return [
    { whenever: "RenewRuns", respond: { message: { renewals: Array(3).fill({ lease }) } } },
    { whenever: "AwaitRuns", respond: "nothing" },
    renewsGroups("64s"),
    { call: "schedule", name, ...options },
    { request: "AcquireRun", with: { name }, respond: DONE },
    { returns: null, of: name },
    { request: "AcquireRun", with: { name }, respond: { message: granted } },
  ];
}

function reported(name: string, outcome: string, afterMs: Range): Step {
  return { request: "FinishRun", with: { name, outcome }, afterMs, respond: DONE };
}

const CLOSE: Step[] = [{ passMs: 500 }, { call: "close" }];
const CLOSED: Step = { returns: null, of: "close", afterMs: { min: 0, max: 1_500 } };
const DETACH: Step = { request: "Detach", afterMs: { min: 0, max: 1_500 }, respond: DONE };

/** A task of `whileLocked` that has got its lock. */
function holding(script: string): Step[] {
  return [
    renewsGroups("64s"),
    { call: "whileLocked", name: "task", script, returns: null },
    { request: "AcquireLock", with: { name: "task", token: null }, respond: LOCKED },
  ];
}

function taskReleased(afterMs: Range): Step {
  return { request: "ReleaseLock", with: { name: "task" }, afterMs, respond: DONE };
}

export const STUCK_WORK: readonly Case[] = [
  ...["lock", "permit", "watch", "watchPrefix", "subscribe", "stream"].map((script): Case => ({
    name: `close ends a job's ${script} 3 s after the job's signal, and reports the job as interrupted`,
    steps: [
      WAITING_NODE,
      running("report", { script }),
      CLOSE,
      reported("report", "interrupted", about(STUCK_MS)),
      CLOSED,
    ],
  })),
  ...["lock", "permit", "stream"].map((word): Case => ({
    name: `a ${word} with the job's signal ends with that signal`,
    steps: [
      WAITING_NODE,
      running("report", { script: `${word}:signal` }),
      CLOSE,
      reported("report", "interrupted", about(0)),
      CLOSED,
    ],
  })),
  ...CLAIM_KINDS.map(({ kind, acquire, release, wanted, granted }): Case => ({
    name: `a job that times out while it waits for a ${kind} with its signal does no work, and releases a late grant`,
    client: { shareRequests: false },
    steps: [
      { whenever: "CancelWait", respond: DONE },
      running("report", { script: `${kind}:signal`, jobTimeoutMs: 1_000 }),
      { request: acquire, with: wanted, as: "wait", respond: "nothing" },
      reported("report", "timed_out", about(1_000)),
      { respondTo: "wait", respond: granted },
      { request: release, respond: DONE },
      { passMs: 5_000 },
    ],
  })),
  {
    name: "a job within its grace may wait for a lock, and keeps its outcome",
    steps: [
      running("report", { script: "lock", graceMs: 30_000 }),
      { request: "AcquireLock", as: "wait", respond: "nothing" },
      CLOSE,
      [{ passMs: 6_000 }, { respondTo: "wait", respond: LOCKED }, PUT],
      { request: "ReleaseLock", respond: DONE },
      reported("report", "ok", about(0)),
      CLOSED,
    ],
  },
  {
    name: "after the waits have ended, a stuck job can still try a lock and put",
    steps: [
      running("report", { script: "sleep:4000 tryLock" }),
      CLOSE,
      [{ request: "AcquireLock", afterMs: about(3_500), respond: LOCKED }, PUT],
      { request: "ReleaseLock", respond: DONE },
      reported("report", "interrupted", about(0)),
      CLOSED,
    ],
  },
  {
    name: "a stuck job does not end the wait of a job within its grace, and its own wait ends 3 s after that job",
    client: { shareRequests: false },
    steps: [
      WAITING_NODE,
      running("stuck", { script: "permit" }),
      running("graceful", { script: "lock", graceMs: 30_000 }),
      { request: "AcquireLock", as: "wait", respond: "nothing" },
      CLOSE,
      [{ passMs: 6_000 }, { respondTo: "wait", respond: LOCKED }, PUT],
      { request: "ReleaseLock", respond: DONE },
      reported("graceful", "ok", about(0)),
      reported("stuck", "interrupted", about(STUCK_MS)),
      CLOSED,
    ],
  },
  {
    name: "if two jobs are stuck, the waits end 3 s after the longer grace",
    steps: [
      WAITING_NODE,
      running("short", { script: "sleep:1000 permit", graceMs: 1_000 }),
      running("long", { script: "sleep:10000 permit", graceMs: 6_000 }),
      CLOSE,
      reported("short", "interrupted", about(6_000 + STUCK_MS)),
      reported("long", "interrupted", { min: 400, max: 600 }),
      CLOSED,
    ],
  },
  {
    name: "a job without a grace that fails just after close has begun is interrupted",
    steps: [
      running("report", { script: "sleep:600 fail" }),
      CLOSE,
      reported("report", "interrupted", about(100)),
      CLOSED,
    ],
  },
  {
    name: "a job without a grace that returns just after close has begun is interrupted",
    steps: [
      running("report", { script: "sleep:600" }),
      CLOSE,
      reported("report", "interrupted", about(100)),
      CLOSED,
    ],
  },
  ...["endAll flag", "signal"].map((script): Case => ({
    name: `a job that returns in the moment of the program's "${script}" is interrupted`,
    steps: [
      [{ call: "closeOnSignal", returns: null }, ...running("report", { script: "awaitFlag" })],
      [{ passMs: 500 }, { call: "run", script }],
      reported("report", "interrupted", about(0)),
      { returns: null },
      script === "signal" ? [] : [{ call: "close" }, CLOSED],
    ],
  })),
  {
    name: "a job that closes its client because the program has ended its schedule is interrupted",
    steps: [
      running("report", { script: "awaitFlag close" }),
      [{ passMs: 500 }, { call: "run", script: "endAll flag" }],
      reported("report", "interrupted", about(0)),
      { returns: null },
    ],
  },
  {
    name: "a job with a grace that fails just after close has begun has failed",
    steps: [
      running("report", { script: "sleep:600 fail", graceMs: 30_000 }),
      CLOSE,
      reported("report", "failed", about(100)),
      CLOSED,
    ],
  },
  {
    name: "if a job outlasts close, a timeout just after close has begun does not release its lock",
    steps: [
      running("report", { script: "sleep:20000", jobTimeoutMs: 2_000 }),
      CLOSE,
      { returns: null, of: "close", afterMs: { min: 5_000, max: 11_000 } },
    ],
  },
  {
    name: "close ends the watch of a whileLocked task, and releases its lock",
    steps: [WAITING_NODE, holding("watchPrefix"), CLOSE, taskReleased(about(STUCK_MS)), CLOSED],
  },
  {
    name: "close ends a step's wait for a lock, and sends its result before Detach",
    steps: [
      [...WAITING_NODE, ...attachedWith()],
      [deliver({ ...message("add lock"), timeoutMs: 60_000 }), ...CLOSE],
      { ...finished(failure()), afterMs: about(500 + STUCK_MS) },
      [DETACH, CLOSED],
    ],
  },
];

export const WORK_THAT_ENDS_ITSELF: readonly Case[] = [
  ...["end", "close"].map((word): Case => ({
    name: `a job with "${word}" as its last step is ok, and no further attempt is requested`,
    steps: [
      running("report", { script: `${word} sleep:50` }),
      reported("report", "ok", about(50)),
      { passMs: 30_000 },
    ],
  })),
  ...["end", "close"].map((word): Case => ({
    name: `a job that returns right after its "${word}" is ok`,
    steps: [
      running("report", { script: `sleep:100 ${word}` }),
      reported("report", "ok", about(100)),
    ],
  })),
  ...["end", "close"].map((word): Case => ({
    name: `a job with "${word}" and a grace below 0.25 s still gets that time`,
    steps: [
      running("report", { script: `sleep:100 ${word} sleep:200`, graceMs: 100 }),
      reported("report", "ok", about(300)),
    ],
  })),
  ...["end", "close"].flatMap((word) =>
    [0, 1_000].map((ms): Case => ({
      name: `a job that throws ${ms} ms after its own "${word}" has failed`,
      steps: [
        running("report", { script: `sleep:100 ${word} ${ms > 0 ? `sleep:${ms} ` : ""}fail` }),
        reported("report", "failed", about(100 + ms)),
      ],
    })),
  ),
  {
    name: "a job that closes its client can go on for its grace, and is ok",
    steps: [
      running("report", { script: "close sleep:20000 put", graceMs: 30_000 }),
      { ...PUT, afterMs: about(20_000) },
      reported("report", "ok", about(0)),
      { passMs: 5_000 },
      [{ call: "get", key: "k" }, { fails: "stopped" }],
    ],
  },
  {
    name: "a job that ends its schedule and ignores its signal keeps its lock until it returns",
    steps: [
      running("report", { script: "end sleep:20000" }),
      { passMs: 15_000 },
      {
        request: "RenewRuns",
        afterMs: { min: 0, max: 1_500 },
        respond: { message: { renewals: [{ lease: "8s" }] } },
      },
      reported("report", "interrupted", { min: 3_500, max: 5_100 }),
    ],
  },
  {
    name: "the timeout still limits a job that has ended its schedule",
    steps: [
      running("report", { script: "end sleep:20000", jobTimeoutMs: 10_000 }),
      reported("report", "timed_out", about(15_000)),
    ],
  },
  {
    name: "close ends the wait of a job whose schedule has ended before",
    steps: [
      WAITING_NODE,
      running("report", { script: "end subscribe" }),
      [{ passMs: 6_000 }, { call: "close" }],
      reported("report", "interrupted", about(STUCK_MS)),
      CLOSED,
    ],
  },
  ...["end", "close"].map((word): Case => ({
    name: `after "${word}" in a whileLocked task, the lock is released when the task has returned`,
    steps: [holding(`${word} sleep:2000`), taskReleased(about(2_000)), { passMs: 30_000 }],
  })),
  {
    name: "a whileLeader task that closes its client does not delay Detach",
    steps: [
      attachedWith(),
      [{ call: "whileLeader", script: "sleep:100 close", returns: null }, DETACH],
    ],
  },
  {
    name: "a handler that closes its client has its reply sent before Detach",
    steps: [
      attachedWith({ plainHandlers: true }),
      [deliver(plain("SEND", "close")), finished({ reply: btoa("plain") }), DETACH],
    ],
  },
  {
    name: "a step that closes its client has its state sent before Detach",
    steps: [
      attachedWith(),
      deliver(message("add close")),
      [finished({ change: { state: { containing: ['"count":1'] } } }), DETACH],
    ],
  },
];
