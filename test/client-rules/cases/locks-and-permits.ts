// "Acquiring a lock or permit" and "Counting a lease" of src/client/lease/DESIGN.md. Each case holds for both kinds of claim.
import type { Case, Step } from "../case.ts";
import { CLAIM_KINDS, type ClaimKind, IGNORES_GROUPS } from "./claim-kinds.ts";
import { DONE } from "./responses.ts";

const name = "orders";
const LOST = "orders is lost";

function acquiring({
  kind,
  tryKind,
  acquire,
  release,
  wanted,
  retryId,
  granted,
  held,
  returns,
}: ClaimKind): Case[] {
  return [
    {
      name: `each request for a ${kind} waits at most 8 s, and the next follows at once with the time waited`,
      steps: [
        { call: kind, name },
        {
          request: acquire,
          with: { wait: "8s", waitId: "$first" },
          as: "wait",
          respond: "nothing",
        },
        { passMs: 8_000 },
        { respondTo: "wait", respond: { error: "not_acquired" } },
        {
          request: acquire,
          with: { ...wanted, wait: "8s", waited: { min: "8s", max: "8s" } },
          afterMs: 0,
          respond: granted,
        },
        { returns },
      ],
    },
    {
      name: `each request for a ${kind} names the id of the next, except the last of its wait`,
      steps: [
        { call: kind, name, timeoutMs: 20_000 },
        {
          request: acquire,
          with: { waitId: "$first", nextWaitId: "$second" },
          as: "first",
          respond: "nothing",
        },
        { passMs: 8_000 },
        { respondTo: "first", respond: { error: "not_acquired" } },
        {
          request: acquire,
          with: { waitId: "$second", nextWaitId: "$third" },
          as: "second",
          respond: "nothing",
        },
        { passMs: 5_000 },
        { respondTo: "second", respond: { error: "not_acquired" } },
        { request: acquire, with: { waitId: "$third", nextWaitId: null }, respond: "nothing" },
      ],
    },
    {
      name: `a wait for a ${kind} that runs out is timeout`,
      steps: [
        { call: kind, name, timeoutMs: 3_000 },
        {
          request: acquire,
          with: { wait: { min: "3s", max: "3s" } },
          as: "wait",
          respond: "nothing",
        },
        { passMs: 3_002 },
        { respondTo: "wait", respond: { error: "not_acquired" } },
        { fails: "timeout", afterMs: 0 },
      ],
    },
    {
      name: `a try for a ${kind} does not wait, and reports taken`,
      steps: [
        { call: tryKind, name },
        { request: acquire, with: { wait: "0s" }, respond: { error: "taken" } },
        { fails: "taken" },
      ],
    },
    {
      name: `after a lost response, a try for a ${kind} does not report taken, since the holder may be the caller`,
      steps: [
        { whenever: release, respond: DONE },
        { call: tryKind, name },
        { request: acquire, respond: "connection breaks" },
        { request: acquire, respond: { error: "taken" } },
        { fails: "outcome_unknown" },
      ],
    },
    ...[kind, tryKind].map((call): Case => {
      const same = { ...wanted, [retryId]: "$hold" };
      return {
        name: `after a lost response, a ${call} retries with the same ${retryId}, and the next acquisition has another`,
        steps: [
          { call, name },
          { request: acquire, with: same, respond: "connection breaks" },
          { request: acquire, with: same, respond: "connection refused" },
          { request: acquire, with: same, respond: granted },
          { returns },
          { call: "release", name },
          { request: release, with: held, respond: DONE },
          { returns: null },
          { call, name },
          { request: acquire, with: { [retryId]: "$next" }, respond: "nothing" },
        ],
      };
    }),
    {
      name: `a node's decision, or a rate limit without an end, fails the wait for a ${kind}`,
      steps: [
        [
          { call: kind, name },
          { request: acquire, respond: { error: "forbidden" } },
          { fails: "forbidden", afterMs: 0 },
        ],
        [
          { call: kind, name },
          { request: acquire, respond: { proxyStatus: 429 } },
          { fails: "overloaded", saying: "429", afterMs: 0 },
        ],
      ],
    },
    {
      name: `if no node responds within the client's timeout, the wait for a ${kind} fails`,
      steps: [
        { whenever: acquire, respond: "connection refused" },
        { call: kind, name },
        { fails: "unavailable", afterMs: { min: 9_000, max: 10_500 } },
      ],
    },
    {
      name: `once a node has responded, the wait for a ${kind} outlasts an outage`,
      steps: [
        { whenever: acquire, respond: "connection refused" },
        { call: kind, name },
        { request: acquire, respond: { error: "not_acquired" } },
        { passMs: 30_000 },
        { request: acquire, with: wanted, respond: granted },
        { returns },
      ],
    },
    {
      name: `if its node dies, the wait for a ${kind} continues at the next address`,
      client: { addresses: 2 },
      steps: [
        { call: kind, name },
        { request: acquire, to: "a", respond: "connection breaks" },
        { request: acquire, to: "b", with: wanted, respond: granted },
        { returns },
      ],
    },
    {
      name: `if its node stops, the wait for a ${kind} keeps its position at the next address`,
      client: { addresses: 2 },
      steps: [
        { call: kind, name },
        { request: acquire, to: "a", as: "wait", respond: "nothing" },
        { passMs: 5_000 },
        { respondTo: "wait", respond: { error: "stopped" } },
        {
          request: acquire,
          to: "b",
          with: { waited: { min: "5s", max: "6s" } },
          respond: "nothing",
        },
      ],
    },
    {
      name: `if a node dies late in the first wait for a ${kind}, the next address still gets a request`,
      client: { addresses: 2, timeoutMs: 5_000 },
      steps: [
        { call: kind, name },
        { request: acquire, to: "a", as: "wait", respond: "nothing" },
        { passMs: 7_000 },
        { respondTo: "wait", respond: "connection breaks" },
        { request: acquire, to: "b", respond: { error: "not_acquired" } },
        { request: acquire, to: "b", with: wanted, respond: granted },
        { returns },
      ],
    },
    {
      name: `at a hanging address a wait for a ${kind} ends soon after its timeout, and later waits use the next`,
      client: { addresses: 2 },
      steps: [
        { whenever: "CancelWait", respond: "nothing" },
        { call: kind, name, timeoutMs: 2_000 },
        { request: acquire, to: "a", respond: "nothing" },
        { fails: "timeout", afterMs: 2_250 },
        { passMs: 1_500 },
        { call: kind, name },
        { request: acquire, to: "b", afterMs: 0, respond: "nothing" },
      ],
    },
    ...[kind, tryKind].map((call): Case => ({
      name: `close waits for the grant of a canceled ${call}, and releases it`,
      steps: [
        { whenever: "CancelWait", respond: DONE },
        { call, name },
        { request: acquire, with: wanted, as: "wait", respond: "nothing" },
        { cancel: name },
        { fails: "canceled", afterMs: 0 },
        { call: "close" },
        { passMs: 500 },
        { respondTo: "wait", respond: granted },
        { request: release, with: held, as: "release", respond: "nothing" },
        { passMs: 500 },
        { respondTo: "release", respond: DONE },
        { returns: null },
      ],
    })),
    {
      name: `a canceled wait for a ${kind} returns at once, and a grant that was on its way is released`,
      steps: [
        { call: kind, name },
        { request: acquire, with: wanted, as: "wait", respond: "nothing" },
        { cancel: name },
        { fails: "canceled", afterMs: 0 },
        { request: "CancelWait", afterMs: 0, respond: DONE },
        { passMs: 900 },
        { respondTo: "wait", respond: granted },
        { request: release, with: held, afterMs: 0, respond: DONE },
        { passMs: 10_000 },
      ],
    },
    {
      name: `CancelWait names the request for a ${kind}, which is aborted after 1 s without a response`,
      steps: [
        { call: kind, name },
        { request: acquire, with: { waitId: "$wait" }, as: "wait", respond: "nothing" },
        { cancel: name },
        { fails: "canceled" },
        { request: "CancelWait", with: { waitId: "$wait" }, respond: { error: "not_supported" } },
        { aborts: "wait", afterMs: 1_000 },
        { passMs: 10_000 },
      ],
    },
    {
      name: `only one caller of a client waits at a node for a ${kind}`,
      steps: [
        { call: kind, name, as: "first" },
        { request: acquire, as: "wait", respond: "nothing" },
        { call: kind, name, as: "second" },
        { passMs: 5_000 },
        { respondTo: "wait", respond: { error: "forbidden" } },
        { fails: "forbidden", of: "first" },
        {
          request: acquire,
          with: { waited: { min: "5s", max: "5s" } },
          afterMs: 0,
          respond: "nothing",
        },
      ],
    },
  ];
}

/** The claim is granted at once for 8 s. No renewal gets a response, unless the case gives one. */
function holding(claimKind: ClaimKind): Step[] {
  const { kind, acquire, release, wanted, granted, held, renewal, returns } = claimKind;
  return [
    { call: kind, name },
    { request: acquire, with: wanted, respond: granted },
    { returns },
    IGNORES_GROUPS,
    { whenever: acquire, with: renewal, respond: "nothing" },
    { whenever: release, with: held, respond: DONE },
  ];
}

/** The renewals of one claim: by RenewClaims, or by its own calls if the client shares no requests. */
function renewing(claimKind: ClaimKind, shareRequests: boolean): Case[] {
  const { kind, acquire, granted, held } = claimKind;
  const group = { calls: [{ method: "RenewClaims", [`${kind}s`]: [held] }] };
  const renewal = shareRequests
    ? ({ request: "BatchClaims", with: group } as const)
    : { request: acquire, with: claimKind.renewal };
  const renewed = shareRequests ? { results: [{ message: { lease: "8s" } }] } : granted;
  const cases: Case[] = [
    {
      name: `the renewed lease of a ${kind} counts from the renewal's request`,
      steps: [
        holding(claimKind),
        { ...renewal, as: "slow", respond: "nothing" },
        { passMs: 1_500 },
        { respondTo: "slow", respond: renewed },
        { notices: LOST, afterMs: 6_500 },
      ],
    },
    {
      name: `the response to an older renewal does not shorten the lease of a ${kind}`,
      steps: [
        holding(claimKind),
        { ...renewal, as: "older", respond: "nothing" },
        { ...renewal, respond: renewed },
        { respondTo: "older", respond: renewed },
        { notices: LOST, afterMs: 8_000 },
      ],
    },
    {
      name: `a ${kind} is renewed an eighth of its lease after the last success`,
      steps: [
        holding(claimKind),
        Array<Step>(10).fill({ ...renewal, afterMs: 1_000, respond: renewed }),
      ],
    },
    {
      name: `while no renewal of a ${kind} succeeds, another follows after each 1/32 of the lease`,
      steps: [
        holding(claimKind),
        { ...renewal, respond: "nothing" },
        Array<Step>(4).fill({ ...renewal, afterMs: 250, respond: "nothing" }),
      ],
    },
    {
      name: `a ${kind}'s renewal tries the next address after each 1/32 of the lease, and stays where it succeeds`,
      client: { addresses: 3 },
      steps: [
        holding(claimKind),
        { ...renewal, to: "a", respond: "nothing" },
        { ...renewal, to: "b", afterMs: 250, respond: "connection refused" },
        { ...renewal, to: "c", afterMs: 250, respond: renewed },
        { ...renewal, to: "c", afterMs: 1_000, respond: renewed },
      ],
    },
  ];
  return cases.map((each) => ({
    ...each,
    name: `${shareRequests ? "in a group of one" : "by its own calls"}, ${each.name}`,
    client: { ...each.client, shareRequests },
  }));
}

function counting(claimKind: ClaimKind): Case[] {
  const { kind, acquire, release, wanted, granted, held, renewal, retryId, returns } = claimKind;
  /** The claim is granted after a wait of 1.1 s, and the node has not responded to its first renewal. */
  const unconfirmed = (limit: { timeoutMs?: number } = {}): Step[] => [
    { call: kind, name, ...limit },
    { request: acquire, with: wanted, as: "wait", respond: "nothing" },
    { whenever: acquire, with: renewal, respond: "nothing" },
    IGNORES_GROUPS,
    { passMs: 1_100 },
    { respondTo: "wait", respond: granted },
    { request: acquire, with: renewal, afterMs: 0, as: "confirmation", respond: "nothing" },
  ];
  return [
    {
      name: `the lease of a ${kind} counts from its request, not from the response`,
      steps: [
        { call: kind, name },
        { request: acquire, with: wanted, as: "slow", respond: "nothing" },
        IGNORES_GROUPS,
        { whenever: release, with: held, respond: DONE },
        { passMs: 900 },
        { respondTo: "slow", respond: granted },
        { returns, afterMs: 0 },
        { notices: LOST, afterMs: 7_100 },
      ],
    },
    {
      name: `a renewal's claim_lost ends a ${kind} at once, and other errors do not`,
      client: { shareRequests: false },
      steps: [
        holding(claimKind),
        { request: acquire, with: renewal, respond: { error: "store_failed" } },
        { request: acquire, with: renewal, respond: { error: "claim_lost" } },
        { notices: LOST, afterMs: 0 },
      ],
    },
    {
      name: `a ${kind} that is granted after a long wait counts only once a renewal succeeds`,
      steps: [
        { whenever: release, with: held, respond: DONE },
        unconfirmed(),
        { passMs: 400 },
        { respondTo: "confirmation", respond: granted },
        { returns, afterMs: 0 },
        { notices: LOST, afterMs: 7_600 },
      ],
    },
    {
      name: `the renewal that confirms a ${kind} may take almost half of the lease`,
      steps: [
        { whenever: release, with: held, respond: DONE },
        unconfirmed(),
        { passMs: 3_900 },
        { respondTo: "confirmation", respond: granted },
        { returns, afterMs: 0 },
        { notices: LOST, afterMs: 4_100 },
      ],
    },
    {
      name: `if the node falls silent before it confirms a ${kind}, the wait ends 250 ms after its timeout, and the release follows`,
      steps: [
        unconfirmed({ timeoutMs: 2_000 }),
        { fails: "timeout", afterMs: { min: 900, max: 1_150 } },
        { request: release, with: held, respond: DONE },
      ],
    },
    {
      name: `if the node falls silent before it confirms a ${kind}, a canceled wait ends at once, and the release follows`,
      steps: [
        unconfirmed(),
        { passMs: 600 },
        { cancel: name },
        { fails: "canceled", afterMs: { min: 0, max: 250 } },
        { request: release, with: held, respond: DONE },
      ],
    },
    {
      name: `a ${kind} that no renewal confirms within its lease is released, and requested again with a new ${retryId}`,
      steps: [
        { call: kind, name },
        {
          request: acquire,
          with: { ...wanted, [retryId]: "$hold" },
          as: "wait",
          respond: "nothing",
        },
        { whenever: acquire, with: renewal, respond: { error: "store_failed" } },
        { passMs: 1_100 },
        { respondTo: "wait", respond: granted },
        { request: release, with: held, afterMs: 8_000, respond: DONE },
        { request: acquire, with: { wait: "8s", [retryId]: "$next" }, respond: "nothing" },
      ],
    },
    {
      name: `the release of a ${kind} waits for its own renewal in progress, and no renewal follows`,
      client: { shareRequests: false },
      steps: [
        { call: kind, name },
        { request: acquire, with: wanted, respond: granted },
        { returns },
        { request: acquire, with: renewal, as: "renewal", respond: "nothing" },
        { call: "release", name },
        { passMs: 1_000 },
        { respondTo: "renewal", respond: granted },
        { request: release, with: held, afterMs: 0, respond: DONE },
        { returns: null },
        { passMs: 10_000 },
      ],
    },
    {
      name: `the release of a ${kind} aborts its own silent renewal after a quarter of the lease`,
      client: { shareRequests: false },
      steps: [
        [{ call: kind, name }, { request: acquire, with: wanted, respond: granted }, { returns }],
        { request: acquire, with: renewal, as: "renewal", respond: "nothing" },
        { call: "release", name },
        { aborts: "renewal", afterMs: 2_000 },
        { request: release, with: held, afterMs: 0, respond: DONE },
        { returns: null },
      ],
    },
    {
      name: `the release of a ${kind} is repeated after a lost response, and its failure is no error`,
      steps: [
        holding(claimKind),
        { call: "release", name },
        { request: release, with: held, respond: "connection breaks" },
        { request: release, with: held, respond: { error: "store_failed" } },
        { returns: null },
      ],
    },
  ];
}

export const LOCKS_AND_PERMITS: readonly Case[] = [
  ...CLAIM_KINDS.flatMap(acquiring),
  ...CLAIM_KINDS.flatMap(counting),
  ...CLAIM_KINDS.flatMap((each) => [...renewing(each, true), ...renewing(each, false)]),
  {
    name: "the requests for a lock keep their acquisitionId after a refusal, since the next may reach the granting node",
    steps: [
      { call: "lock", name },
      ...(["connection breaks", { error: "not_acquired" }, "nothing"] as const).map(
        (respond): Step => ({ request: "AcquireLock", with: { acquisitionId: "$id" }, respond }),
      ),
    ],
  },
  {
    name: "after a node's refusal, the next request for a permit has a new hold",
    steps: [
      { call: "permit", name },
      { request: "AcquireSemaphore", with: { hold: "$first" }, respond: { error: "not_acquired" } },
      { request: "AcquireSemaphore", with: { hold: "$second" }, respond: "nothing" },
    ],
  },
  {
    name: "already_held ends the wait for a permit",
    steps: [
      { call: "permit", name },
      { request: "AcquireSemaphore", respond: { error: "already_held" } },
      { fails: "already_held", afterMs: 0 },
    ],
  },
  {
    name: "after an elapsed wait, already_held does not end the wait, since an absent leader may have missed the withdrawal",
    steps: [
      { call: "permit", name },
      { request: "AcquireSemaphore", respond: { error: "not_acquired" } },
      { request: "AcquireSemaphore", respond: { error: "already_held" } },
      {
        request: "AcquireSemaphore",
        with: { owner: "$owner" },
        respond: { message: { owner: "$owner", lease: "8s" } },
      },
      { returns: "$owner" },
    ],
  },
  {
    name: "after a lost response, already_held does not end the wait, since that permit may be the caller's",
    steps: [
      { call: "permit", name },
      { request: "AcquireSemaphore", respond: "connection breaks" },
      { request: "AcquireSemaphore", respond: { error: "already_held" } },
      { request: "AcquireSemaphore", respond: { error: "already_held" } },
      {
        request: "AcquireSemaphore",
        with: { owner: "$owner" },
        respond: { message: { owner: "$owner", lease: "8s" } },
      },
      { returns: "$owner" },
    ],
  },
  {
    name: "a fenced write loses its lock, but not a lock with another token",
    steps: [
      { call: "lock", name },
      { request: "AcquireLock", respond: { message: { token: "7", lease: "8s" } } },
      { returns: "7" },
      { whenever: "Put", respond: { error: "fenced" } },
      { whenever: "ReleaseLock", respond: DONE },
      { call: "put", key: "k", fence: { name, token: "6" } },
      { fails: "fenced" },
      { call: "put", key: "k", fence: { name, token: "7" } },
      { fails: "fenced" },
      { notices: LOST, afterMs: 0 },
    ],
  },
];
