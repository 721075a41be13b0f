// "Shared requests" of src/client/transport/DESIGN.md. The clock stands still between steps, so a request in flight is late only
// after a step that waits.
import type { Call, Case, Fields, Method, Response, Step, Success } from "../case.ts";
import {
  CLAIM_KINDS,
  type ClaimKind,
  holdingAll,
  GROUP,
  IGNORES_GROUPS,
  LACKS_GROUPS,
  renewedClaim,
} from "./claim-kinds.ts";
import { DONE, found, NO_NODE_BEHIND_PROXY, REFUSALS, WRITTEN } from "./responses.ts";

const get = (key: string): Call => ({ call: "get", key });
const gets = (count: number): Call[] => Array.from({ length: count }, (_, i) => get(`key ${i}`));
const put = (key: string): Call => ({ call: "put", key });
/** A write that is never repeated after an unknown outcome. */
const putOnce = (key: string): Call => ({ call: "put", key, noAppend: true });

const writtenAs = (version: string): Success => ({
  message: { ...WRITTEN.message, id: version, version },
});

/** Two requests are in flight, so further calls of their kind queue. They never get a response. */
function inFlight(request: Method, callOf: (key: string) => Call): Step[] {
  return ["slow 1", "slow 2"].flatMap((key): Step[] => [
    { ...callOf(key), timeoutMs: 600_000 },
    { request, afterMs: 0, as: key, respond: "nothing" },
  ]);
}

const READS_IN_FLIGHT = inFlight("Get", get);
const WRITES_IN_FLIGHT = inFlight("Put", putOnce);
const CLAIMS_IN_FLIGHT = inFlight("AcquireLock", (name) => ({ call: "tryLock", name }));

const QUEUES: readonly Case[] = [
  {
    name: "behind two requests in flight calls queue, and share a request when one of those ends",
    steps: [
      READS_IN_FLIGHT,
      [get("x"), get("y")],
      { respondTo: "slow 1", respond: found("v") },
      { returns: "v", of: "slow 1" },
      {
        request: "BatchReads",
        with: {
          calls: [
            { method: "Get", key: "x" },
            { method: "Get", key: "y" },
          ],
        },
        afterMs: 0,
        respond: { results: [found("of x"), found("of y")] },
      },
      { returns: "of x", of: "x" },
      { returns: "of y", of: "y" },
    ],
  },
  {
    name: "if the response to a batch closes its connection, later calls go to the next address",
    client: { addresses: 2 },
    steps: [
      READS_IN_FLIGHT,
      [get("x"), get("y")],
      { request: "BatchReads", to: "a", respond: { closing: { eachResult: found("v") } } },
      { returns: "v", of: "x" },
      { returns: "v", of: "y" },
      [get("z"), { request: "Get", to: "b", respond: found("v") }, { returns: "v" }],
    ],
  },
  {
    name: "the calls of one caller go as their own methods",
    steps: [..."xyz"].map((key) => [
      get(key),
      { request: "Get", afterMs: 0, respond: found("v") },
      { returns: "v" },
    ]),
  },
  {
    name: "with three calls a request counts as in flight for 1.5 ms, and a queue of one leaves as its own method",
    steps: [
      READS_IN_FLIGHT,
      get("x"),
      { request: "Get", with: { key: "x" }, afterMs: 1.5, respond: found("v") },
      { returns: "v" },
    ],
  },
  {
    name: "calls that come 5 ms apart do not queue, although none has its result",
    steps: [..."uvwxyz"].map((key): Step[] => [
      get(key),
      { request: "Get", with: { key }, afterMs: 0, respond: "nothing" },
      { passMs: 5 },
    ]),
  },
  {
    name: "each queued call makes the requests count as in flight for 0.5 ms more",
    steps: [READS_IN_FLIGHT, gets(18), { request: "BatchReads", afterMs: 10, respond: "nothing" }],
  },
  {
    name: "a request counts as in flight for at most 20 ms, and the calls of a late one count until it ends",
    steps: [
      READS_IN_FLIGHT,
      gets(50),
      { request: "BatchReads", afterMs: 20, as: "late", respond: "nothing" },
      { passMs: 100 },
      [..."uv"].flatMap((key): Step[] => [
        get(key),
        { request: "Get", afterMs: 0, respond: "nothing" },
      ]),
      [get("w"), { request: "Get", afterMs: 20, respond: "nothing" }],
      { respondTo: "late", respond: { results: gets(50).map(() => found("v")) } },
      gets(50).map((_, i): Step => ({ returns: "v", of: `key ${i}` })),
      [get("x"), { request: "Get", afterMs: 0, respond: "nothing" }],
      [get("y"), { request: "Get", afterMs: 3.5, respond: "nothing" }],
    ],
  },
  {
    name: "all kinds of writes share a request, and a failed one fails no other",
    steps: [
      WRITES_IN_FLIGHT,
      { call: "put", key: "w", ifVersion: "" },
      { call: "transaction", key: "x" },
      { call: "delete", key: "y" },
      { call: "purge", key: "z" },
      {
        request: "BatchWrites",
        with: {
          calls: [
            { method: "Put" },
            { method: "Transact" },
            { method: "Delete" },
            { method: "Purge" },
          ],
        },
        respond: {
          results: [
            { error: "conflict", key: "w", current: "v9" },
            WRITTEN,
            { error: "fenced" },
            WRITTEN,
          ],
        },
      },
      { fails: "conflict", of: "w", saying: "the node says conflict" },
      { returns: "v1", of: "x" },
      { fails: "fenced", of: "y" },
      { returns: "v1", of: "z" },
    ],
  },
  {
    name: "each kind of call has its own queue",
    steps: [
      READS_IN_FLIGHT,
      [put("x"), { request: "Put", afterMs: 0, respond: "nothing" }],
      [
        { call: "tryLock", name: "y" },
        { request: "AcquireLock", afterMs: 0, respond: "nothing" },
      ],
    ],
  },
  {
    name: "a history never queues",
    steps: [
      READS_IN_FLIGHT,
      { call: "history", key: "x" },
      { request: "Get", afterMs: 0, respond: "nothing" },
    ],
  },
  {
    name: "a removal by prefix and a request above 64 KiB never queue",
    steps: [
      WRITES_IN_FLIGHT,
      { call: "deletePrefix", key: "x/" },
      { request: "Delete", afterMs: 0, respond: "nothing" },
      { call: "purgePrefix", key: "x/" },
      { request: "Purge", afterMs: 0, respond: "nothing" },
      { call: "put", key: "y", value: "v".repeat(65 * 1024) },
      { request: "Put", afterMs: 0, respond: "nothing" },
    ],
  },
  {
    name: "a batch has at most 256 KiB, and the rest leaves with it",
    steps: [
      WRITES_IN_FLIGHT,
      [..."uvwxyz"].map((key): Step => ({ call: "put", key, value: "v".repeat(60 * 1024) })),
      {
        request: "BatchWrites",
        with: { calls: [..."uvwx"].map((key) => ({ key })) },
        respond: "nothing",
      },
      {
        request: "BatchWrites",
        with: { calls: [{ key: "y" }, { key: "z" }] },
        afterMs: 0,
        respond: "nothing",
      },
    ],
  },
  {
    name: "without shareRequests no call queues",
    client: { shareRequests: false },
    steps: [READS_IN_FLIGHT, get("x"), { request: "Get", afterMs: 0, respond: "nothing" }],
  },
  {
    name: "a call that is canceled in the queue is never sent",
    steps: [
      WRITES_IN_FLIGHT,
      [put("x"), put("canceled"), put("y")],
      { cancel: "canceled" },
      { fails: "canceled", of: "canceled", afterMs: 0 },
      { request: "BatchWrites", with: { calls: [{ key: "x" }, { key: "y" }] }, respond: "nothing" },
      { passMs: 1_000 },
    ],
  },
];

const RESULTS: readonly Case[] = [
  {
    name: "a read that fails in a batch fails no other",
    steps: [
      READS_IN_FLIGHT,
      [get("x"), get("y"), get("z")],
      {
        request: "BatchReads",
        respond: { results: [found("of x"), { error: "forbidden" }, found("of z")] },
      },
      { returns: "of x", of: "x" },
      { fails: "forbidden", of: "y" },
      { returns: "of z", of: "z" },
    ],
  },
  {
    name: "if the calls of a queue leave in two batches, each gets its own result",
    steps: [
      WRITES_IN_FLIGHT,
      [..."uvwxyz"].map((key): Step => ({ call: "put", key, value: "v".repeat(60 * 1024) })),
      {
        request: "BatchWrites",
        with: { calls: [{ key: "y" }, { key: "z" }] },
        respond: { results: [{ error: "fenced" }, writtenAs("z")] },
      },
      { request: "BatchWrites", respond: { results: [..."uvwx"].map(writtenAs) } },
      { fails: "fenced", of: "y" },
      [..."uvwxz"].map((key): Step => ({ returns: key, of: key })),
    ],
  },
  {
    name: "a call returns with its own result, while the batch goes on",
    steps: [
      READS_IN_FLIGHT,
      [get("x"), get("y")],
      {
        request: "BatchReads",
        as: "batch",
        respond: { results: ["nothing", found("of y")], next: "nothing" },
      },
      { returns: "of y", of: "y", afterMs: 0 },
      { passMs: 1_000 },
      { respondTo: "batch", respond: { results: [found("of x"), "nothing"] } },
      { returns: "of x", of: "x" },
    ],
  },
  {
    name: "after send_alone a call goes as its own method, also one that is never repeated",
    steps: [
      WRITES_IN_FLIGHT,
      [putOnce("x"), putOnce("y")],
      { request: "BatchWrites", respond: { results: ["send alone", "nothing"], next: "nothing" } },
      { request: "Put", with: { key: "x" }, afterMs: 0, respond: WRITTEN },
      { returns: "v1", of: "x" },
    ],
  },
  {
    name: "the error of a call in a batch follows the rules of a lone call",
    steps: [
      WRITES_IN_FLIGHT,
      [put("with id"), putOnce("without id"), putOnce("nothing done")],
      {
        request: "BatchWrites",
        with: { calls: [{ id: "$id", validUntil: "$time" }, {}, {}] },
        respond: {
          results: [
            { error: "timeout" },
            { error: "timeout" },
            { error: "overloaded", retryDelayMs: 500 },
          ],
        },
      },
      { fails: "timeout", of: "without id" },
      { request: "Put", with: { id: "$id", validUntil: "$time" }, respond: { error: "forbidden" } },
      { fails: "outcome_unknown", of: "with id" },
      { request: "Put", with: { key: "nothing done" }, respond: WRITTEN },
      { returns: "v1", of: "nothing done" },
    ],
  },
  {
    name: "a call that is canceled in a batch ends alone",
    steps: [
      WRITES_IN_FLIGHT,
      [put("x"), put("y")],
      { request: "BatchWrites", as: "batch", respond: "nothing" },
      { cancel: "x" },
      { fails: "canceled", of: "x", afterMs: 0 },
      { respondTo: "batch", respond: { results: [WRITTEN, WRITTEN] } },
      { returns: "v1", of: "y" },
    ],
  },
  {
    name: "a call that times out in a batch ends alone",
    steps: [
      WRITES_IN_FLIGHT,
      [{ ...putOnce("x"), timeoutMs: 1_000 }, putOnce("y")],
      { request: "BatchWrites", as: "batch", respond: "nothing" },
      { fails: "timeout", of: "x", afterMs: { min: 980, max: 1_250 } },
      { respondTo: "batch", respond: { results: [WRITTEN, WRITTEN] } },
      { returns: "v1", of: "y" },
    ],
  },
  {
    name: "a batch is aborted when no call waits for it",
    steps: [
      WRITES_IN_FLIGHT,
      [put("x"), put("y")],
      { request: "BatchWrites", as: "batch", respond: "nothing" },
      [{ cancel: "x" }, { fails: "canceled", of: "x" }],
      [{ cancel: "y" }, { fails: "canceled", of: "y" }],
      { aborts: "batch", afterMs: 0 },
    ],
  },
];

/** Failures of a whole batch after which its calls may have taken effect. */
const BREAKS: Readonly<Record<string, Response>> = {
  "has a broken connection": "connection breaks",
  "ends without results": { results: ["nothing", "nothing"] },
  "gets a proxy's 502": { proxyStatus: 502 },
  "gets an unknown proxy's 503": { proxyStatus: 503 },
  "ends with a gateway's unavailable": { gatewayError: "unavailable" },
  "gets a proxy's 408": { proxyStatus: 408 },
  "gets a proxy's 499": { proxyStatus: 499 },
  "ends with a gateway's error": { gatewayError: "resource_exhausted" },
};

/** Two calls that are never repeated go as their own methods, at once. */
const SENT_SINGLY: Step[] = ["x", "y"].flatMap((key): Step[] => [
  { request: "Put", with: { key }, afterMs: 0, respond: WRITTEN },
  { returns: "v1", of: key },
]);

/** A third call does not queue. */
const NO_QUEUE: Step[] = [
  ...WRITES_IN_FLIGHT,
  putOnce("z"),
  { request: "Put", afterMs: 0, respond: "nothing" },
];

const FAILURES: readonly Case[] = [
  ...Object.entries(BREAKS).map(([what, respond]): Case => ({
    name: `if a batch ${what}, only its writes with an id are repeated`,
    steps: [
      WRITES_IN_FLIGHT,
      [put("x"), putOnce("y")],
      { request: "BatchWrites", with: { calls: [{ id: "$id" }, {}] }, respond },
      { fails: "outcome_unknown", of: "y" },
      { request: "Put", with: { key: "x", id: "$id" }, respond: WRITTEN },
      { returns: "v1", of: "x" },
    ],
  })),
  ...(["end", "connection breaks", { error: "forbidden" }, { error: "overloaded" }] as const).map(
    (next): Case => ({
      name: `if ${JSON.stringify(next)} follows a first result, the other outcomes are unknown`,
      steps: [
        WRITES_IN_FLIGHT,
        [putOnce("x"), putOnce("y")],
        { request: "BatchWrites", respond: { results: [WRITTEN, "nothing"], next } },
        { returns: "v1", of: "x" },
        { fails: "outcome_unknown", of: "y" },
      ],
    }),
  ),
  ...Object.entries<Response>({
    "a refused connection": "connection refused",
    overloaded: { error: "overloaded" },
    "the 503 of a proxy without a node": NO_NODE_BEHIND_PROXY,
  }).map(([what, respond]): Case => ({
    name: `after ${what} for a batch, also a write without an id continues at the next address`,
    client: { addresses: 2 },
    steps: [
      WRITES_IN_FLIGHT,
      [putOnce("x"), putOnce("y")],
      { request: "BatchWrites", to: "a", respond },
      { request: "Put", to: "b", with: { key: "x" }, respond: "nothing" },
      { request: "Put", to: "b", with: { key: "y" }, respond: "nothing" },
    ],
  })),
  {
    name: "if an address hangs, the calls of its batch continue at the next one, and the batch is aborted",
    client: { addresses: 2 },
    steps: [
      WRITES_IN_FLIGHT,
      [put("x"), put("y")],
      {
        request: "BatchWrites",
        with: { calls: [{ id: "$x" }, { id: "$y" }] },
        as: "batch",
        respond: "nothing",
      },
      { request: "Put", to: "b", with: { id: "$x" }, respond: "nothing" },
      { request: "Put", to: "b", with: { id: "$y" }, respond: "nothing" },
      { aborts: "batch", afterMs: 0 },
    ],
  },
  ...REFUSALS.map((respond): Case => ({
    name: `after the refusal ${JSON.stringify(respond)}, a batch's calls and later calls go singly`,
    steps: [
      WRITES_IN_FLIGHT,
      [putOnce("x"), putOnce("y")],
      { request: "BatchWrites", respond },
      SENT_SINGLY,
      NO_QUEUE,
    ],
  })),
  {
    name: "a refused batch is no attempt, so a later refusal is reported as it is",
    steps: [
      WRITES_IN_FLIGHT,
      [put("x"), put("y")],
      { whenever: "Put", respond: { error: "forbidden" } },
      { request: "BatchWrites", respond: { proxyStatus: 404 } },
      { fails: "forbidden", of: "x" },
      { fails: "forbidden", of: "y" },
    ],
  },
  {
    name: "a minute after a refusal, calls share requests again",
    steps: [
      WRITES_IN_FLIGHT,
      [putOnce("x"), putOnce("y")],
      { request: "BatchWrites", respond: { error: "not_supported" } },
      SENT_SINGLY,
      { passMs: 59_900 },
      NO_QUEUE,
      { passMs: 200 },
      WRITES_IN_FLIGHT,
      [putOnce("x"), putOnce("y")],
      { request: "BatchWrites", respond: "nothing" },
    ],
  },
  ...[200, 500].map((proxyStatus): Case => ({
    name: `after a proxy's page with status ${proxyStatus}, the outcomes are unknown, and later calls go singly`,
    steps: [
      WRITES_IN_FLIGHT,
      [putOnce("x"), putOnce("y")],
      { request: "BatchWrites", respond: { proxyStatus } },
      { fails: "outcome_unknown", of: "x" },
      { fails: "outcome_unknown", of: "y" },
      NO_QUEUE,
    ],
  })),
  {
    name: "a node's unauthenticated fails the calls of a batch, and later calls still share requests",
    steps: [
      READS_IN_FLIGHT,
      [get("x"), get("y")],
      { request: "BatchReads", respond: { error: "unauthenticated" } },
      { fails: "unauthenticated", of: "x" },
      { fails: "unauthenticated", of: "y" },
      READS_IN_FLIGHT,
      [get("x"), get("y")],
      { request: "BatchReads", respond: "nothing" },
    ],
  },
];

function claims({ kind, acquire, release, wanted, granted, held, returns }: ClaimKind): Case[] {
  const name = "orders";
  /** Names whose acquisitions stay in the queue for 6 ms. */
  const queued = [..."0123456789"];
  /** The acquisition is the first call of a batch, which has no response yet. */
  const inBatch: Step[] = [
    ...CLAIMS_IN_FLIGHT,
    { call: kind, name },
    { call: "tryLock", name: "other" },
    {
      request: "BatchClaims",
      with: { calls: [{ method: acquire, ...wanted }, {}] },
      as: "batch",
      respond: "nothing",
    },
  ];
  return [
    {
      name: `a ${kind} that a batch grants counts from before its time in the queue`,
      steps: [
        inBatch,
        IGNORES_GROUPS,
        { whenever: release, with: held, respond: DONE },
        ...["slow 1", "slow 2"].map((slow): Step[] => [
          { respondTo: slow, respond: { error: "taken" } },
          { fails: "taken", of: slow },
        ]),
        { respondTo: "batch", respond: { results: [granted, { error: "taken" }] } },
        { returns, of: name },
        { fails: "taken", of: "other" },
        { notices: "orders is lost", afterMs: 7_998 },
      ],
    },
    {
      name: `after send_alone, the time in the queue and the batch counts toward the wait for a ${kind}`,
      steps: [
        inBatch,
        { passMs: 498 },
        { respondTo: "batch", respond: { results: ["send alone", "nothing"], next: "nothing" } },
        {
          request: acquire,
          with: { name, wait: { min: "7.5s", max: "7.5s" }, waited: { min: "0.5s", max: "0.5s" } },
          afterMs: 0,
          respond: "nothing",
        },
      ],
    },
    {
      name: `a ${kind} that a batch grants long after the cancellation is released`,
      steps: [
        inBatch,
        { whenever: "CancelWait", respond: DONE },
        { cancel: name },
        { fails: "canceled", of: name, afterMs: 0 },
        { passMs: 3_000 },
        { respondTo: "batch", respond: { results: [granted, { error: "taken" }] } },
        { fails: "taken", of: "other" },
        { request: release, with: held, afterMs: 0, respond: DONE },
      ],
    },
    {
      name: `after send_alone, a canceled wait for a ${kind} is not sent`,
      steps: [
        inBatch,
        { whenever: "CancelWait", respond: DONE },
        { cancel: name },
        { fails: "canceled", of: name },
        { respondTo: "batch", respond: { results: ["send alone", { error: "taken" }] } },
        { fails: "taken", of: "other" },
        { passMs: 2_000 },
      ],
    },
    {
      name: `close releases a ${kind} that a batch grants to a canceled caller`,
      steps: [
        inBatch,
        { whenever: "CancelWait", respond: DONE },
        ["slow 1", "slow 2", "other", name].flatMap((call): Step[] => [
          { cancel: call },
          { fails: "canceled", of: call },
        ]),
        { call: "close" },
        { passMs: 500 },
        { respondTo: "batch", respond: { results: [granted, { error: "taken" }] } },
        { request: release, with: held, respond: DONE },
        { returns: null },
      ],
    },
    {
      name: `a wait for a ${kind} that is canceled in the queue is never sent`,
      steps: [
        CLAIMS_IN_FLIGHT,
        { whenever: "CancelWait", respond: DONE },
        { call: kind, name },
        { cancel: name },
        { fails: "canceled", afterMs: 0 },
        { passMs: 2_000 },
      ],
    },
    {
      name: `the renewal of a ${kind} does not queue behind acquisitions, and its release does`,
      steps: [
        [{ call: kind, name }, { request: acquire, with: wanted, respond: granted }, { returns }],
        { passMs: 996 },
        CLAIMS_IN_FLIGHT,
        queued.map((other): Step => ({ call: "tryLock", name: other })),
        { request: "BatchClaims", with: GROUP, afterMs: 4, respond: "nothing" },
        { call: "release", name },
        {
          request: "BatchClaims",
          with: { calls: [...queued.map(() => ({})), { method: release, ...held }] },
          respond: "nothing",
        },
      ],
    },
    {
      name: `beside a request that may wait, a wait for a ${kind} leaves as a batch of one`,
      steps: [
        { call: "lock", name: "first" },
        { request: "AcquireLock", respond: "nothing" },
        { call: kind, name },
        {
          request: "BatchClaims",
          with: { calls: [{ method: acquire, name }] },
          afterMs: 0,
          respond: "nothing",
        },
      ],
    },
  ];
}

const RENEWAL = { waitId: null };

/** The node refuses the renewal of one claim, wherever it travels. The client must renew all others again. */
function oneRenewalFails(claimKind: ClaimKind, count: number): Case {
  const { kind, acquire, release } = claimKind;
  const lost = { name: `claim-${count - 2}` };
  const [renewed, refusal] = [renewedClaim(claimKind), { error: "claim_lost" } as const];
  return {
    name: `if one of ${count} ${kind}s is lost in a shared renewal, the others stay`,
    steps: [
      holdingAll(claimKind, count),
      { whenever: release, with: lost, respond: DONE },
      { whenever: acquire, delayMs: 1, respond: renewed },
      { whenever: acquire, with: lost, delayMs: 1, respond: refusal },
      {
        whenever: "BatchClaims",
        delayMs: 1,
        respond: { eachResult: renewed, except: { with: lost, result: refusal } },
      },
      LACKS_GROUPS,
      { notices: `${lost.name} is lost`, afterMs: { min: 1_000, max: 1_100 } },
      { passMs: 1_500 },
      { counts: acquire, lastMs: 1_000, calls: count - 1, maxRequests: count / 2 },
    ],
  };
}

const RENEWALS: readonly Case[] = [
  ...CLAIM_KINDS.map((claimKind) => oneRenewalFails(claimKind, 20)),
  oneRenewalFails(CLAIM_KINDS[0] as ClaimKind, 270), // these fill two batches
  ...CLAIM_KINDS.map((claimKind): Case => {
    const single: Step = { request: claimKind.acquire, with: RENEWAL, respond: "nothing" };
    const calls = Array<Fields>(2).fill({ method: claimKind.acquire, ...RENEWAL });
    return {
      name: `own renewals of ${claimKind.kind}s that are due together share a request, and go singly if it is refused`,
      steps: [
        holdingAll(claimKind, 4),
        [LACKS_GROUPS, { ...single, afterMs: 1_000 }, { ...single, afterMs: 0 }],
        { request: "BatchClaims", with: { calls }, respond: { error: "not_supported" } },
        Array<Step>(2).fill({ ...single, afterMs: 0 }),
      ],
    };
  }),
  {
    name: "if 300 locks get no response from a node that declines groups, they send only 256 duplicates within a quarter of the lease",
    steps: [
      holdingAll(CLAIM_KINDS[0] as ClaimKind, 300),
      { whenever: "AcquireLock", respond: "nothing" },
      { whenever: "BatchClaims", respond: "nothing" },
      LACKS_GROUPS,
      { passMs: 2_900 },
      { counts: "AcquireLock", lastMs: 2_000, calls: 300 + 256, maxRequests: 20 },
    ],
  },
];

export const SHARED_REQUESTS: readonly Case[] = [
  ...QUEUES,
  ...RESULTS,
  ...FAILURES,
  ...CLAIM_KINDS.flatMap(claims),
  ...RENEWALS,
];
