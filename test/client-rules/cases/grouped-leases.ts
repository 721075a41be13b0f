// What a group's renewal means for each of its claims. These cases hold at any pace of retries.
import type { Case, Fields, Response, Step } from "../case.ts";
import { CLAIM_KINDS, type ClaimKind, holdingAll } from "./claim-kinds.ts";
import { DONE } from "./responses.ts";
import { declare, GRANTED } from "./schedules.ts";

/** Claims of the client. The last one is the subject of each case. */
const COUNT = 18;
const POSITIONS = [...Array(COUNT).keys()];
const LEASE = { lease: "8s" };
const LEASE_MS = 8_000;
const LATE_MS = 400;

type GroupMethod = "BatchClaims" | "RenewRuns";

/** The dialogue of one kind of group. */
interface GroupKind {
  readonly kind: string;
  readonly method: GroupMethod;
  /** Takes all claims, and renews them from then on. */
  readonly start: readonly Step[];
  /** Matches a request by its list of claims. */
  listing(claims: Fields): Fields;
  /** Renews all claims, except the one at this position. */
  renewed(failed?: number): Response;
  readonly subject: { readonly name: string };
  /** The program notices after this time that the subject is lost. */
  lost(afterMs: number): Step;
  /** The program notices at the same moment that the others are lost. */
  readonly othersLost: readonly Step[];
}

function claimGroup(claimKind: ClaimKind): GroupKind {
  const { kind, release } = claimKind;
  const subject = { name: `claim-${COUNT - 1}` };
  const renewed = (failed?: number): Response => ({
    eachResult: {
      message: {
        ...LEASE,
        ...(failed !== undefined && { failed: [failed], error: "the row is locked" }),
      },
    },
  });
  const batched = (method: string): Fields => ({ calls: { 0: { method } } });
  return {
    kind,
    method: "BatchClaims",
    start: [
      ...holdingAll(claimKind, COUNT),
      { whenever: release, respond: DONE },
      { whenever: "BatchClaims", with: batched(release), respond: { eachResult: { message: {} } } },
      { whenever: "BatchClaims", with: batched("RenewClaims"), respond: renewed() },
    ],
    listing: (claims) => ({ calls: [{ method: "RenewClaims", [`${kind}s`]: claims }] }),
    renewed,
    subject,
    lost: (afterMs) => ({ notices: `${subject.name} is lost`, afterMs }),
    othersLost: Array<Step>(COUNT - 1).fill({ notices: { containing: ["is lost"] }, afterMs: 0 }),
  };
}

const JOB = { name: `job-${COUNT - 1}` };

function renewedRuns(failed?: number): Response {
  const renewals = POSITIONS.map((i): Fields =>
    i === failed ? { error: "the row is locked" } : LEASE,
  );
  return { message: { renewals } };
}

/**
 * The other jobs return at once, and stay renewed since their outcomes get no response. The subject waits for a lock with its
 * signal, so `CancelWait` shows when that aborts.
 */
const JOBS: GroupKind = {
  kind: "job",
  method: "RenewRuns",
  start: [
    { whenever: "AcquireRun", respond: GRANTED },
    { whenever: "AwaitRuns", respond: "nothing" },
    { whenever: "FinishRun", respond: "nothing" },
    { whenever: "RenewRuns", respond: renewedRuns() },
    { whenever: "AcquireLock", respond: { error: "not_acquired" }, delayMs: 7_300 },
    ...declare(COUNT - 1),
    { call: "schedule", ...JOB, script: "lock:signal", returns: null },
    { passMs: 100 },
    { whenever: "AcquireRun", respond: "nothing" },
  ],
  listing: (runs) => ({ runs }),
  renewed: renewedRuns,
  subject: JOB,
  lost: (afterMs) => ({ request: "CancelWait", afterMs, respond: "nothing" }),
  othersLost: [],
};

/** Matches a list with this claim at any position. */
function including(claim: Fields): Fields {
  return { anyOf: POSITIONS.map((position) => ({ [position]: claim })) };
}

/** Ends with a request of the subject's group. */
function untilRenewal(group: GroupKind, respond: Response): Step[] {
  const listed = group.listing(including(group.subject));
  return [
    ...group.start,
    { passMs: 3_000 },
    { request: group.method, with: listed, as: "renewal", respond },
  ];
}

function leaseCases(group: GroupKind): Case[] {
  const { kind, method, subject } = group;
  return [
    {
      name: `if a group's response is late, a ${kind} is lost one lease after the request`,
      steps: [
        untilRenewal(group, "nothing"),
        { whenever: method, with: group.listing({}), respond: "nothing" },
        [{ passMs: LATE_MS }, { respondTo: "renewal", respond: group.renewed() }],
        [group.lost(LEASE_MS - LATE_MS), ...group.othersLost],
      ],
    },
    {
      name: `if only one ${kind} of a group fails in each renewal, it is lost one lease after its last success`,
      steps: [
        untilRenewal(group, group.renewed()),
        POSITIONS.map((i): Step => ({
          whenever: method,
          with: group.listing({ [i]: subject }),
          respond: group.renewed(i),
        })),
        [group.lost(LEASE_MS), { passMs: 2 * LEASE_MS }],
      ],
    },
  ];
}

/** The group's next request is due within this time. */
const SOON = { min: 0, max: 1_500 };

function releaseCases(claimKind: ClaimKind): Case[] {
  const group = claimGroup(claimKind);
  const others = group.listing({
    [COUNT - 2]: { name: { containing: ["claim-"] } },
    [COUNT - 1]: null,
  });
  const responses = { succeeded: DONE, "got no response": "nothing" } as const;
  return Object.entries(responses).map(([result, respond]) => ({
    name: `after a ${claimKind.kind}'s release has ${result}, its group no longer renews it`,
    steps: [
      untilRenewal(group, group.renewed()),
      [{ passMs: 100 }, { call: "release", ...group.subject }],
      { request: claimKind.release, with: group.subject, respond },
      respond === "nothing" ? [] : { returns: null },
      { request: group.method, with: others, afterMs: SOON, respond: group.renewed() },
    ],
  }));
}

/** Matches a list of which no entry is the subject. */
const OTHER_JOBS: Fields = Object.fromEntries(
  POSITIONS.map((i) => [
    i,
    { anyOf: [null, ...POSITIONS.slice(0, -1).map((n) => ({ name: `job-${n}` }))] },
  ]),
);

const FINISHED_JOB: Case = {
  name: "after a job's outcome is stored, its group no longer renews it",
  steps: [
    untilRenewal(JOBS, renewedRuns()),
    { whenever: "AcquireLock", respond: { error: "forbidden" } },
    { request: "FinishRun", with: JOB, respond: DONE },
    { request: "RenewRuns", with: { runs: OTHER_JOBS }, afterMs: SOON, respond: renewedRuns() },
  ],
};

export const GROUPED_LEASES: readonly Case[] = [
  ...[...CLAIM_KINDS.map(claimGroup), JOBS].flatMap(leaseCases),
  ...CLAIM_KINDS.flatMap(releaseCases),
  FINISHED_JOB,
];
