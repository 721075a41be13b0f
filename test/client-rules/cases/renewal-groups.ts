// A client renews its claims of one kind by shared requests.
import type { Case, Fields, Response, Step } from "../case.ts";
import { CLAIM_KINDS, type ClaimKind, holdingAll, renewedClaim } from "./claim-kinds.ts";

const COUNT = 18;
const [LOCK, PERMIT] = CLAIM_KINDS as [ClaimKind, ClaimKind];

const LONG_GRANT: Response = { message: { token: "7", lease: "32s" } };

const renewed = (fields: Fields = {}): Response => ({
  results: [{ message: { lease: "8s", ...fields } }],
});

/** Matches the renewal of exactly this many claims. */
function groupOf({ kind }: ClaimKind, count: number, claims: Fields = {}): Fields {
  const listed = { [count - 1]: { name: { containing: ["-"] } }, [count]: null, ...claims };
  return { calls: [{ method: "RenewClaims", [`${kind}s`]: listed }] };
}

function singleRenewals(claimKind: ClaimKind): Step[] {
  const [method, result] = [claimKind.acquire, renewedClaim(claimKind)];
  return [
    { whenever: method, respond: result },
    {
      whenever: "BatchClaims",
      with: { calls: { 0: { method } } },
      respond: { eachResult: result },
    },
  ];
}

/** Ends with a renewal of all claims. */
function grouped(claimKind: ClaimKind): Step[] {
  return [
    ...holdingAll(claimKind, COUNT),
    { whenever: "BatchClaims", respond: renewed() },
    ...singleRenewals(claimKind),
    { passMs: 1_500 },
    { request: "BatchClaims", with: groupOf(claimKind, COUNT), respond: renewed() },
  ];
}

function casesOf(claimKind: ClaimKind): Case[] {
  const { kind, acquire, release } = claimKind;
  const all = { request: "BatchClaims", with: groupOf(claimKind, COUNT) } as const;
  const withThird = { ...all, with: groupOf(claimKind, COUNT, { 2: { name: "$third" } }) };
  const allButOne = { ...all, with: groupOf(claimKind, COUNT - 1), respond: renewed() };
  return [
    {
      name: `a group of ${kind}s has one request in each eighth of the lease, counted from the last request`,
      steps: [
        grouped(claimKind),
        { ...all, as: "slow", afterMs: 1_000, respond: "nothing" },
        [{ passMs: 200 }, { respondTo: "slow", respond: renewed() }],
        { ...all, afterMs: 800, respond: renewed() },
        { passMs: 10_500 },
        { counts: "RenewClaims", lastMs: 10_000, calls: 10, maxRequests: 10 },
        { counts: acquire, lastMs: 10_000, calls: 0, maxRequests: 0 },
      ],
    },
    {
      name: `a ${kind} that its group does not renew asks by itself, and is the only one that is lost`,
      steps: [
        [...grouped(claimKind), { whenever: release, respond: { message: {} } }],
        { ...withThird, respond: renewed({ sendAlone: [2] }) },
        {
          request: acquire,
          with: { name: "$third" },
          afterMs: 0,
          respond: { error: "claim_lost" },
        },
        { notices: { containing: ["is lost"] } },
        [allButOne, { passMs: 10_000 }],
      ],
    },
    {
      name: `a ${kind} that has renewed itself returns to its group`,
      steps: [
        grouped(claimKind),
        { ...withThird, respond: renewed({ sendAlone: [2] }) },
        { request: acquire, with: { name: "$third" }, respond: renewedClaim(claimKind) },
        { ...all, afterMs: 1_000, respond: renewed() },
      ],
    },
    {
      name: `a ${kind}'s release waits for no request of its group, and the late response causes no renewal of it`,
      steps: [
        grouped(claimKind),
        { ...all, as: "slow", respond: "nothing" },
        { call: "release", name: "claim-0" },
        { request: release, with: { name: "claim-0" }, afterMs: 0, respond: { message: {} } },
        [{ returns: null }, { passMs: 100 }],
        { respondTo: "slow", respond: renewed({ sendAlone: [...Array(COUNT).keys()] }) },
        { passMs: 100 },
        { counts: acquire, lastMs: 500, calls: COUNT - 1, maxRequests: COUNT - 1 },
      ],
    },
    {
      name: `while nodes are silent, a group of ${kind}s tries the next address after each 1/32 of the lease, and stays where it succeeds`,
      client: { addresses: 3 },
      steps: [
        grouped(claimKind),
        { ...all, to: "a", afterMs: 1_000, respond: "nothing" },
        (["b", "c", "a"] as const).map((to): Step => ({
          ...all,
          to,
          afterMs: 250,
          respond: "nothing",
        })),
        { ...all, to: "b", afterMs: 250, respond: renewed() },
        Array<Step>(6).fill({ ...all, to: "b", afterMs: 1_000, respond: renewed() }),
      ],
    },
  ];
}

const ALL_LOCKS = { request: "BatchClaims", with: groupOf(LOCK, COUNT) } as const;
const IS_LOST = { notices: { containing: ["is lost"] } } as const;
const RELEASES: Step = { whenever: "ReleaseLock", respond: { message: {} } };
const BATCHED_RELEASES: Step = {
  whenever: "BatchClaims",
  with: { calls: { 0: { method: "ReleaseLock" } } },
  respond: { eachResult: { message: {} } },
};

const REFUSALS: readonly (readonly [string, Response])[] = [
  ["a node that declines", { results: ["send alone"] }],
  ["a proxy's 413", { proxyStatus: 413 }],
  ["a proxy's web page", { proxyStatus: 200 }],
  ["a response without a lease", { results: [{ message: {} }] }],
  ["an invalid token", { error: "unauthenticated" }],
];

export const RENEWAL_GROUPS: readonly Case[] = [
  ...CLAIM_KINDS.flatMap(casesOf),
  {
    name: "locks and permits have a group each",
    steps: [
      [...grouped(LOCK), ...holdingAll(PERMIT, COUNT, "permit"), ...singleRenewals(PERMIT)],
      { passMs: 1_500 },
      { request: "BatchClaims", with: groupOf(PERMIT, COUNT), respond: renewed() },
      { ...ALL_LOCKS, respond: renewed() },
    ],
  },
  {
    name: "beside a group, a lock of another lease has a group of its own",
    steps: [
      grouped(LOCK),
      { call: "tryLock", name: "other-0", leaseMs: 8_001 },
      { request: "AcquireLock", with: { token: null }, respond: renewedClaim(LOCK) },
      [{ returns: "7" }, { passMs: 12_500 }],
      { counts: "RenewClaims", lastMs: 10_000, calls: 20, maxRequests: 20 },
      { counts: "AcquireLock", lastMs: 10_000, calls: 0, maxRequests: 0 },
    ],
  },
  {
    name: "a second lock waits for the next request of the first, and stays in the group when the first has left",
    steps: [
      [RELEASES, ...holdingAll(LOCK, 1, "first"), { passMs: 700 }, ...holdingAll(LOCK, 1)],
      { request: "BatchClaims", with: groupOf(LOCK, 2), afterMs: 300, respond: renewed() },
      [{ call: "release", name: "first-0" }, { returns: null }],
      { request: "BatchClaims", with: groupOf(LOCK, 1), afterMs: 1_000, respond: renewed() },
    ],
  },
  {
    name: "a lock that is released before its first renewal causes no other request",
    steps: [
      [...holdingAll(LOCK, 1), { passMs: 900 }, { call: "release", name: "claim-0" }],
      { request: "ReleaseLock", afterMs: 0, respond: { message: {} } },
      [{ returns: null }, { passMs: 10_000 }],
    ],
  },
  {
    name: "a lock with only a short rest of its lease renews itself before it joins a group",
    steps: [
      [...grouped(LOCK), { call: "tryLock", name: "retried-0" }],
      { request: "AcquireLock", respond: { message: { token: "7", lease: "0.8s" } } },
      { returns: "7" },
      {
        request: "AcquireLock",
        with: { name: "retried-0", token: "7" },
        afterMs: 100,
        respond: renewedClaim(LOCK),
      },
      { request: "BatchClaims", with: groupOf(LOCK, COUNT + 1), afterMs: 900, respond: renewed() },
    ],
  },
  {
    name: "if only one lock's renewal fails in a group, the group keeps its address and its pace",
    client: { addresses: 2 },
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, to: "a", respond: renewed({ failed: [2], error: "the row is locked" }) },
      { ...ALL_LOCKS, to: "a", afterMs: 1_000, respond: renewed() },
    ],
  },
  {
    name: "after a lost request, a group keeps its locks at a node that takes a third of the lease",
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, respond: "nothing" },
      { whenever: "BatchClaims", delayMs: 2_700, respond: renewed() },
      { passMs: 20_000 },
    ],
  },
  {
    name: "if a slow request succeeds before its duplicate, the client stays at its address",
    client: { addresses: 2 },
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, to: "a", as: "slow", respond: "nothing" },
      { ...ALL_LOCKS, to: "b", as: "duplicate", afterMs: 250, respond: "nothing" },
      ["slow", "duplicate"].map((respondTo): Step => ({ respondTo, respond: renewed() })),
      { ...ALL_LOCKS, to: "a", afterMs: 750, respond: renewed() },
    ],
  },
  {
    name: "after a failure, a group tries the next address after 1/32 of the lease",
    client: { addresses: 2 },
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, to: "a", respond: "connection refused" },
      { ...ALL_LOCKS, to: "b", afterMs: 250, respond: { results: [{ error: "unavailable" }] } },
      { ...ALL_LOCKS, to: "a", afterMs: 250, respond: renewed() },
    ],
  },
  {
    name: "an address that refuses a group's retry does not get the client's other calls",
    client: { addresses: 2 },
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, to: "a", respond: "connection refused" },
      { ...ALL_LOCKS, to: "b", respond: { proxyStatus: 200 } },
      [{ passMs: 100 }, { call: "get", key: "k" }],
      { request: "Get", to: "a", respond: "nothing" },
    ],
  },
  {
    name: "if the response to a group closes its connection, the next request goes to the next address",
    client: { addresses: 2 },
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, to: "a", respond: { closing: { eachResult: { message: { lease: "8s" } } } } },
      { ...ALL_LOCKS, to: "b", afterMs: 1_000, respond: renewed() },
    ],
  },
  {
    name: "after a slow response, a group waits twice as long before its first duplicate",
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, as: "slow", respond: "nothing" },
      [
        { whenever: "BatchClaims", respond: "nothing" },
        { passMs: 900 },
        { respondTo: "slow", respond: renewed() },
      ],
      { ...ALL_LOCKS, afterMs: 100, respond: "nothing" },
      { ...ALL_LOCKS, afterMs: 1_800, respond: "nothing" },
      { ...ALL_LOCKS, afterMs: { min: 125, max: 375 }, respond: renewed() },
    ],
  },
  {
    name: "a group's lease counts from its request, and does not extend a claim whose renewal has failed",
    steps: [
      grouped(LOCK),
      { ...ALL_LOCKS, as: "last", respond: "nothing" },
      [{ whenever: "BatchClaims", respond: "nothing" }, RELEASES, BATCHED_RELEASES],
      { passMs: 400 },
      { respondTo: "last", respond: renewed({ failed: [2], error: "the row is locked" }) },
      { ...IS_LOST, afterMs: 6_600 },
      { ...IS_LOST, afterMs: 1_000 },
      Array<Step>(COUNT - 2).fill({ ...IS_LOST, afterMs: 0 }),
    ],
  },
  {
    name: "a claim's open calls count towards its limit after it has joined a group",
    steps: [
      { call: "tryLock", name: "orders", leaseMs: 32_000, timeoutMs: 60_000 },
      { request: "AcquireLock", as: "late", respond: "nothing" },
      { whenever: "AcquireLock", respond: "nothing" },
      { whenever: "BatchClaims", respond: "nothing" },
      [{ passMs: 4_100 }, { respondTo: "late", respond: LONG_GRANT }],
      { request: "AcquireLock", with: { token: "7" }, as: "first", respond: "nothing" },
      // The unconfirmed claim has 16 open calls by then. All but the first stay open for 16 s.
      [{ passMs: 10_000 }, { respondTo: "first", respond: LONG_GRANT }, { returns: "7" }],
      { passMs: 5_000 },
      { counts: "RenewClaims", lastMs: 5_500, calls: 1, maxRequests: 1 },
      {
        request: "BatchClaims",
        with: { calls: [{ method: "RenewClaims" }] },
        afterMs: { min: 1_000, max: 3_500 },
        respond: renewed({ lease: "32s" }),
      },
    ],
  },
  ...REFUSALS.map(([cause, respond]): Case => ({
    name: `if a group fails by ${cause}, its claims renew themselves for 10 s`,
    steps: [
      grouped(LOCK),
      [{ ...ALL_LOCKS, respond }, { passMs: 9_500 }],
      { counts: "RenewClaims", lastMs: 9_000, calls: 0, maxRequests: 0 },
      { ...ALL_LOCKS, afterMs: { min: 500, max: 2_500 }, respond: renewed() },
    ],
  })),
];
