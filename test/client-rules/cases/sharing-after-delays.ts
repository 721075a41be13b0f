// "Shared requests" of src/client/transport/DESIGN.md: slow requests must not keep later calls from sharing theirs.
import type { Call, Case, Method, Step, Success } from "../case.ts";
import { CLAIM_KINDS, holdingAll, LACKS_GROUPS, renewedClaim } from "./claim-kinds.ts";
import { ABSENT, WRITTEN } from "./responses.ts";

/** A kind of call, with the batch that carries it, and a node's result. */
interface Queue {
  readonly method: Method;
  readonly batch: Method;
  readonly result: Success;
}

const READS: Queue = { method: "Get", batch: "BatchReads", result: ABSENT };
const WRITES: Queue = { method: "Put", batch: "BatchWrites", result: WRITTEN };

const SLOW_MS = 900;
const FAST_MS = 10;
/** No client lets more reads of watches travel alone. */
const SLOW_KEYS = ["slow-a", "slow-b", "slow-c", "slow-d"];
const LATER_CALLS = 40;
const LATER_KEYS = Array.from({ length: LATER_CALLS }, (_, i) => `later ${i}`);
/** Two requests leave at once, and the other calls share the third. One more is spare, since goroutines race. */
const MAX_REQUESTS = 4;

/** From now on the node needs this long for a lone call, and for a batch. */
function respondsAfter(delayMs: number, { method, batch, result }: Queue): Step[] {
  return [
    { whenever: method, delayMs, respond: result },
    { whenever: batch, delayMs, respond: { eachResult: result } },
  ];
}

function sharedInLast(lastMs: number, { method }: Queue): Step {
  return { counts: method, lastMs, calls: LATER_CALLS, maxRequests: MAX_REQUESTS };
}

/** The first calls are slow, and come far enough apart to travel alone. The later calls come together meanwhile. */
function slowThenMany(queue: Queue, callOf: (key: string) => Call): Step[] {
  return [
    ...respondsAfter(SLOW_MS, queue),
    ...SLOW_KEYS.flatMap((key): Step[] => [callOf(key), { passMs: 150 }]),
    ...respondsAfter(FAST_MS, queue),
    ...LATER_KEYS.map(callOf),
  ];
}

export const SHARING_AFTER_DELAYS: readonly Case[] = [
  {
    name: "beside slow reads of watches, later watches share the requests of their reads",
    steps: [
      { whenever: "WatchLog", respond: "opened" },
      slowThenMany(READS, (key) => ({ call: "watch", key, fromNow: true })),
      [{ passMs: 3_000 }, sharedInLast(3_100, READS)],
    ],
  },
  ...(
    [
      ["get", READS, null],
      ["put", WRITES, "v1"],
    ] as const
  ).map(([call, queue, returns]): Case => ({
    name: `beside slow ${call}s, later ${call}s share requests`,
    steps: [
      slowThenMany(queue, (key) => ({ call, key })),
      LATER_KEYS.map((of): Step => ({ returns, of })),
      sharedInLast(100, queue),
    ],
  })),
  ...CLAIM_KINDS.map((claimKind): Case => {
    const { kind, acquire } = claimKind;
    const renewals: Queue = {
      method: acquire,
      batch: "BatchClaims",
      result: renewedClaim(claimKind),
    };
    return {
      name: `beside slow renewals of ${kind}s at a node that declines groups, later renewals share requests`,
      steps: [
        // Each claim is renewed a second after its grant.
        SLOW_KEYS.flatMap((key): Step[] => [...holdingAll(claimKind, 1, key), { passMs: 30 }]),
        holdingAll(claimKind, LATER_CALLS),
        [...respondsAfter(SLOW_MS, renewals), LACKS_GROUPS, { passMs: 990 }],
        [...respondsAfter(FAST_MS, renewals), LACKS_GROUPS, { passMs: 100 }],
        sharedInLast(100, renewals),
      ],
    };
  }),
];
