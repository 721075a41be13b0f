import type { ScheduledRun } from "../../../src/api/schedules.ts";
import { messageOf } from "../../../src/errors.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { GRANTS, GrantChecker, type Grantee, KEYS, SHARDS } from "../attach/grant-checker.ts";
import { untilAborted } from "../scenarios/schedule-story.ts";
import { wrongBeginnings, wrongEntries } from "../schedules/checkers.ts";
import type { SeenCall } from "../schedules/run-seed.ts";
import type { ClusterOptions } from "../world/cluster.ts";
import { type Client, type CutStory, MINUTE_AT_MS, NAME } from "./cut-story.ts";
import type { Fault } from "./faults.ts";

/** Milliseconds of a client's work. It includes a renewal, and leaves a rival time to begin beside it. */
const WORK_MS = 1_500;
/** Milliseconds of work that outlasts a lease with its takeover. A rival would begin beside it after renewals without effect. */
const LONG_WORK_MS = { claim: 8_000, attempt: 12_000 };
/** Milliseconds within which each claim or group sends its next renewal. */
const NEXT_RENEWAL_MS = 1_000;
const LOCK_LEASE_MS = 4_000;
/** Milliseconds before its time at which the caller declares the schedule. */
const DECLARED_BEFORE_MS = 250;

/** A caller that gets, renews and ends something, beside a rival. */
export interface Workload {
  readonly name: string;
  /** The calls to cut. "AcquireLock 2" is the caller's second request of that method. */
  readonly calls: readonly string[];
  /** Text that these requests contain. Default: any request counts. */
  readonly subject?: string;
  /** Whether the caller has only one node, as an attached process has. */
  readonly hasOneAddress?: true;
  /** Whether the caller's work outlasts a lease. Its calls are then renewals. */
  readonly outlastsLease?: boolean;
  readonly cluster?: Partial<ClusterOptions>;
  start(story: CutStory): StartedWorkload;
}

export interface StartedWorkload {
  readonly caller: Client;
  /** Called once: at the fault, or when the first work begins. */
  startRival(): void;
  /** Whether the clients have done all that they want. */
  isDone(): boolean;
  /** Returns the violations that only this workload's checkers see. */
  check(fault: Fault | null): string[];
}

type Claim = AsyncDisposable & { readonly signal: AbortSignal };

/** Runs `work` under a lock or permit. */
type Hold = (client: Client, work: (held: { signal: AbortSignal }) => unknown) => Promise<unknown>;

/** `isHeldFirst`: whether the caller must queue behind the rival. */
function claimWorkload(
  name: string,
  calls: Workload["calls"],
  hold: Hold,
  { isHeldFirst = false, outlastsLease = false } = {},
) {
  const start = (story: CutStory): StartedWorkload => {
    const caller = story.connect("caller", story.callersNodes);
    const rival = story.connect("rival", [story.second]);
    let open = 2;
    const errors: string[] = [];
    const run = (client: Client, wait: Hold, workMs: number) =>
      wait(client, ({ signal }) => story.work(client, NAME, signal, workMs))
        // A fault may fail the caller, or take a holder's claim. The rival's wait must succeed.
        .catch((error) => {
          const isAllowed =
            client === caller ? error.code !== "internal" : error.code === "claim_lost";
          if (!isAllowed) errors.push(`${client.name} fails: ${messageOf(error)}`);
        })
        .finally(() => open--);
    const wait = calls[0]?.startsWith("AcquireLock") ? withLock : withPermit;
    if (isHeldFirst) {
      const held = Promise.withResolvers<void>();
      void wait(rival, () => {
        held.resolve();
        return new Promise<void>((resolve) => story.after(100, resolve));
      }).catch(() => {}); // a fault of the leader may take the permit
      story.value(held.promise);
    }
    void run(caller, hold, outlastsLease ? LONG_WORK_MS.claim : WORK_MS);
    const startRival = () => void run(rival, wait, WORK_MS);
    return { caller, startRival, isDone: () => open === 0, check: () => errors };
  };
  return { name, calls, outlastsLease, start } satisfies Workload;
}

/** A group renews several claims of the caller. A fault that leaves it a node must cost it none of the others. */
function groupWorkload(
  name: string,
  take: (client: Client, name: string) => Promise<Claim>,
): Workload {
  const start = (story: CutStory): StartedWorkload => {
    const caller = story.connect("caller", story.callersNodes, true);
    const others = Array.from({ length: 2 }, (_, i) => story.value(take(caller, `other-${i}`)));
    let open = 2;
    const errors: string[] = [];
    const run = async (client: Client, workMs: number): Promise<void> => {
      try {
        await using claim = await take(client, NAME);
        await story.work(client, NAME, claim.signal, workMs);
      } catch (error) {
        errors.push(`${client.name} fails: ${messageOf(error)}`);
      }
      story.after(client === caller ? NEXT_RENEWAL_MS : 0, () => open--);
    };
    void run(caller, LONG_WORK_MS.claim);
    const check = (fault: Fault | null): string[] => {
      const lost = others.filter(({ signal }) => signal.aborted && !fault?.endsClaims);
      return [...errors, ...lost.map(({ signal }) => messageOf(signal.reason))];
    };
    const startRival = () => void run(story.connect("rival", [story.second]), 100);
    return { caller, startRival, isDone: () => open === 0, check };
  };
  return { name, calls: ["BatchClaims 1"], subject: NAME, outlastsLease: true, start };
}

const withLock: Hold = ({ api }, work) => api.withLock(NAME, work, { leaseMs: LOCK_LEASE_MS });
const tryLock: Hold = ({ api }, work) =>
  api.withLock(NAME, work, { leaseMs: LOCK_LEASE_MS, timeoutMs: 0 });
const withPermit: Hold = ({ api }, work) => api.semaphore(NAME, 1).withPermit(work);
const tryPermit: Hold = ({ api }, work) =>
  api.semaphore(NAME, 1).withPermit(work, { timeoutMs: 0 });

/** `otherJobs`: further schedules of the caller, whose jobs run all the time. */
function attemptWorkload(
  name: string,
  calls: Workload["calls"],
  { otherJobs = 0, outlastsLease = false } = {},
): Workload {
  const start = (story: CutStory): StartedWorkload => {
    const caller = story.connect("caller", story.callersNodes);
    for (let i = 0; i < otherJobs; i++)
      caller.api.schedule(`other ${i}`, "@every 1s", (run) => untilAborted({ run }));
    story.pass(MINUTE_AT_MS - DECLARED_BEFORE_MS - story.now);
    const dueTime = Math.round(story.second.machine.wallMicros() / 1e3 + DECLARED_BEFORE_MS);
    const { admin } = story.second.core.schedules;
    const seen: SeenCall[] = [];
    let isDone = false;
    const awaitOutcome = async (): Promise<void> => {
      await sleep(story.second.machine, 100);
      if ((await admin.runs(NAME))[0]?.outcome !== "ok") return await awaitOutcome();
      story.after(outlastsLease ? NEXT_RENEWAL_MS : 0, () => (isDone = true));
    };
    const declare = (client: Client) =>
      client.api.schedule(NAME, "* * * * *", async (run: ScheduledRun) => {
        const { name: node, machine } = client;
        const begun = { abortedAt: null, result: null, isDisturbed: false };
        const call: SeenCall = { schedule: NAME, node, machine, run, ...begun };
        seen.push(call);
        const isLong = outlastsLease && seen.length === 1;
        await story.work(client, NAME, run.signal, isLong ? LONG_WORK_MS.attempt : WORK_MS);
        call.result = run.signal.aborted ? "aborted" : "returned";
        void awaitOutcome();
      });
    declare(caller);
    const check = (fault: Fault | null) => {
      const history = story.value(admin.runs(NAME)).toReversed();
      const calls = seen.map((call) => ({
        ...call,
        isDisturbed: call.machine === caller.machine && fault?.mayLoseOutcome === true,
      }));
      const schedule = { name: NAME, calls, history, dueTimes: [dueTime] };
      const [state] = story.value(story.second.core.log.get(`__schedule/state/${NAME}`));
      const hasCrashed = JSON.parse(state?.value ?? "{}").crashes > 0 && !fault?.mayCrash;
      const crashes = hasCrashed ? ["an attempt counts as crashed"] : [];
      return [...wrongBeginnings(schedule), ...wrongEntries(schedule), ...crashes];
    };
    return {
      caller,
      startRival: () => void declare(story.connect("rival", [story.second])),
      isDone: () => isDone,
      check,
    };
  };
  return { name, calls, subject: NAME, outlastsLease, start };
}

/** The caller attaches, leads and owns keys for a while, and closes. Then the rival must get all grants. */
function attachmentWorkload(name: string, rivalsNode: "first" | "second"): Workload {
  const start = (story: CutStory): StartedWorkload => {
    const grants = new GrantChecker(story.cluster.scheduler);
    const attach = (name: string, node: "first" | "second") => {
      const client = story.attach(name, story[node]);
      let term: { token: string } | null = null;
      client.api.observeOwned(() => {});
      client.api.whileLeader(async (held) => {
        term = held;
        grants.check(grantee);
        await story.work(client, "the leader's task", held.signal, 60_000);
        term = null;
      });
      const grantee: Grantee = {
        name,
        machine: client.machine,
        token(grant) {
          if (grant === "leader") return client.api.isLeader ? (term?.token ?? null) : null;
          return client.api.owned(KEYS[grant] as string)?.token ?? null;
        },
      };
      client.api.observeOwned(() => grants.check(grantee));
      return { client, grantee };
    };
    const caller = attach("caller", "first").client;
    let rival: Grantee | null = null;
    // The caller's last grant may come late, or never.
    const latest = story.now + 3 * WORK_MS;
    story.when(
      () => story.works.begun > 0 || story.now > latest,
      () => story.after(WORK_MS, () => void caller.api.close()),
    );
    const isDone = () => GRANTS.every((grant) => rival?.token(grant));
    const startRival = () => {
      rival = attach("rival", rivalsNode).grantee;
    };
    return { caller, startRival, isDone, check: () => grants.violations };
  };
  const sharding = { shards: SHARDS, placement: "rendezvous" } as const;
  return {
    name,
    calls: ["Attach 1", ...[1, 2, 3, 4, 5].map((n) => `RenewAttachment ${n}`), "Detach 1"],
    hasOneAddress: true,
    cluster: { attach: () => true, configure: () => ({ sharding }) },
    start,
  };
}

/** Without shared requests, the second `AcquireLock` or `AcquireSemaphore` is a renewal. The first `AcquireRun` only declares the schedule. */
export const WORKLOADS = {
  freeLock: claimWorkload(
    "a free lock",
    ["AcquireLock 1", "AcquireLock 2", "ReleaseLock 1"],
    withLock,
  ),
  heldLock: claimWorkload("a held lock", ["AcquireLock 1"], withLock, { isHeldFirst: true }),
  triedLock: claimWorkload("a try for a lock", ["AcquireLock 1"], tryLock),
  freePermit: claimWorkload(
    "a free permit",
    ["AcquireSemaphore 1", "AcquireSemaphore 2", "ReleaseSemaphore 1"],
    withPermit,
  ),
  heldPermit: claimWorkload("a held permit", ["AcquireSemaphore 1"], withPermit, {
    isHeldFirst: true,
  }),
  triedPermit: claimWorkload("a try for a permit", ["AcquireSemaphore 1"], tryPermit),
  longLock: claimWorkload("long work under a lock", ["AcquireLock 2"], withLock, {
    outlastsLease: true,
  }),
  longPermit: claimWorkload("long work under a permit", ["AcquireSemaphore 2"], withPermit, {
    outlastsLease: true,
  }),
  groupedLock: groupWorkload("a lock in a group", ({ api }, name) =>
    api.lock(name, { leaseMs: LOCK_LEASE_MS }).acquire(),
  ),
  groupedPermit: groupWorkload("a permit in a group", ({ api }, name) =>
    api.semaphore(name, 1).acquire(),
  ),
  attempt: attemptWorkload("an attempt", [
    "AwaitRuns 1",
    "AcquireRun 2",
    "RenewRuns 1",
    "FinishRun 1",
  ]),
  longAttempt: attemptWorkload("a long attempt", ["RenewRuns 1"], { outlastsLease: true }),
  sharedAttempt: attemptWorkload("an attempt beside 2 running jobs", ["AcquireRun 2"], {
    otherJobs: 2,
  }),
  longSharedAttempt: attemptWorkload("a long attempt beside 2 running jobs", ["RenewRuns 1"], {
    otherJobs: 2,
    outlastsLease: true,
  }),
  attachment: attachmentWorkload("an attachment with a rival at its node", "first"),
  distantAttachment: attachmentWorkload("an attachment with a rival at another node", "second"),
} as const;
