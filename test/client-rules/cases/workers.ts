// "Workers" in src/client/attach/DESIGN.md. The cluster has four shards, `games/7` is in shard 2, and renewals are due every 4 s.
import type { Case, Fields, Response, Step } from "../case.ts";
import { ATTACHMENT, listing, RENEWAL } from "./attached-node.ts";
import { DONE, found, pauseAfter } from "./responses.ts";
import { deliver, finished, message } from "./scripts.ts";

const worker = (attachment = "first") => ({
  message: { ...ATTACHMENT, attachment, lease: "12s", shards: 4, isWorker: true },
});
const GRANT = listing({}, { held: { shardTokens: { 4: "1" } } });
const canceling = (number: number) =>
  listing({}, { held: { shardTokens: { 4: "1" } }, canceled: [String(number)] });
const RENEW_NOW = { message: { renewNow: true }, next: "nothing" } as const;
const OPEN = { message: { members: [{ address: "10.0.0.1:8080" }] }, next: "nothing" } as const;
const WATCH = { request: "WatchAttachment" } as const;
const FINISH = { request: "FinishDeliveries" } as const;
const FIRST_PAUSE = pauseAfter(1, 50, 1_000);
const NO_WARNING: Step = { call: "warnings", returns: 0 };
const NEEDS_SIDECAR = { fails: "not_supported", saying: "needs a sidecar", afterMs: 0 } as const;
/** The refusals of a node without `--attach`, and of a sidecar. */
const MISROUTED = [{ error: "not_supported" }, { error: "wrong_node" }] as const;

const NODES: Step[] = [
  { whenever: "Attach", respond: worker() },
  { whenever: "RenewAttachment", respond: GRANT },
  { whenever: "WatchAttachment", respond: OPEN },
];

/** The worker has its grant, and its first stream is named "stream". */
function working(): Step[] {
  return [
    ...NODES,
    { call: "attach", keyStates: ["games/"] },
    { ...WATCH, as: "stream", respond: OPEN },
    { returns: null },
    { passMs: 100 },
  ];
}

function step(script: string): Fields {
  return { ...message(script), shard: 4, token: "1", ownerToken: "700" };
}

function times(count: number, ...steps: Step[]): Step[] {
  return Array.from({ length: count }, () => steps).flat();
}

const reply = (text: string) => ({ reply: btoa(text) });

const STEPS: Case[] = [
  {
    name: "Attach says that the client knows workers, and names the methods of its actors",
    steps: [
      { call: "attach", counters: true },
      {
        request: "Attach",
        with: {
          knowsWorkers: true,
          stateHandlers: { handlers: [{ methods: { names: ["add", "reset"] } }] },
        },
        respond: "nothing",
      },
    ],
  },
  {
    name: "a plain handler of states names no methods",
    steps: [
      { call: "attach", keyStates: ["games/"] },
      {
        request: "Attach",
        with: { stateHandlers: { handlers: [{ prefix: "games/", methods: null }] } },
        respond: "nothing",
      },
    ],
  },
  {
    name: "a worker runs a step under its one grant, and refuses a step under another token",
    steps: [
      working(),
      [deliver(step("add show")), finished(reply("games/7 1 none 1"))],
      [deliver({ ...step("add"), token: "2" }, 2), finished({ refused: true }, 2)],
    ],
  },
  {
    name: "a step that asks for a fence fails with the fix, writes nothing, and costs no grant",
    steps: [
      working(),
      deliver(step("fence")),
      finished({ failure: { containing: ["has no fence", "take a lock"] }, wasInterrupted: false }),
      [deliver(step("show"), 2), finished(reply("games/7 1 none 0"), 2)],
    ],
  },
  {
    name: "in the background, too, a step that asks for a fence fails",
    steps: [
      NODES,
      { call: "attach", keyStates: ["games/"], background: true, returns: null },
      [{ ...WATCH, as: "stream", respond: OPEN }, { passMs: 100 }],
      [deliver(step("fence")), finished({ failure: { containing: ["has no fence"] } })],
    ],
  },
  {
    name: "a renewal's response cancels a step without the stream, and the worker keeps its grant",
    steps: [
      working(),
      deliver(step("wait")),
      [{ passMs: 100 }, { respondTo: "stream", respond: RENEW_NOW }],
      { ...RENEWAL, respond: canceling(1) },
      { ...finished({ wasInterrupted: false }), afterMs: { min: 0, max: 20 } },
    ],
  },
  {
    name: "a step that arrives after a renewal's response has canceled it is refused, and the next one runs",
    steps: [
      working(),
      [
        { respondTo: "stream", respond: RENEW_NOW },
        { ...RENEWAL, respond: canceling(1) },
      ],
      { passMs: 100 },
      [deliver(step("add")), finished({ refused: true })],
      [deliver(step("show"), 2), finished(reply("games/7 1 none 0"), 2)],
    ],
  },
  {
    name: "a worker's step passes on its callers",
    steps: [
      working(),
      deliver({ ...step("forward"), callers: "games/7" }),
      { request: "SendToOwner", with: { callers: "games/7" }, respond: DONE },
      finished({ failure: null }),
    ],
  },
  {
    name: "a step that close aborts is reported as interrupted, so that it runs again",
    steps: [
      working(),
      [deliver(step("wait")), { passMs: 100 }, { call: "close" }],
      { ...finished({ wasInterrupted: true }), afterMs: 500 },
      { request: "Detach", respond: DONE },
      { returns: null },
    ],
  },
];

const REFUSALS: Case[] = [
  ...(["onSend", "plainHandlers", "streamHandlers"] as const).map((option): Case => ({
    name: `with ${option}, attach fails at once at nodes with --workers`,
    steps: [
      NODES,
      { whenever: "Detach", respond: DONE },
      { call: "attach", keyStates: ["games/"], [option]: true },
      { ...NEEDS_SIDECAR, afterMs: { min: 0, max: 20 } },
    ],
  })),
  {
    name: "a worker refuses the work of a sidecar at once, also after a step of the key, and its other calls go on",
    steps: [
      working(),
      [deliver(step("add")), finished({ failure: null })],
      [{ call: "whileLeader", isRefused: true }, NEEDS_SIDECAR],
      [{ call: "whileOwner", key: "games/7", isRefused: true }, NEEDS_SIDECAR],
      [{ call: "observeOwned", key: "games/7" }, NEEDS_SIDECAR],
      [
        { call: "owned", key: "games/7", isRefused: true },
        { ...NEEDS_SIDECAR, saying: "has no fence" },
      ],
      { call: "isLeader", returns: false },
      [{ call: "get", key: "k" }, { request: "Get", respond: found("v") }, { returns: "v" }],
      [deliver(step("add"), 2), finished({ failure: null }, 2)],
    ],
  },
  {
    name: "in the background, a worker logs the handlers of a sidecar, offers only its steps, and runs those",
    steps: [
      NODES,
      { call: "attach", keyStates: ["games/"], plainHandlers: true, background: true },
      { returns: null },
      {
        ...RENEWAL,
        with: { roles: { owns: true, leads: null, handlesKey: null, handlesBroadcast: null } },
        respond: GRANT,
      },
      [{ ...WATCH, as: "stream", respond: OPEN }, { passMs: 100 }],
      [deliver(step("add")), finished({ failure: null })],
      { call: "warnings", returns: 1 },
    ],
  },
];

const SLOW_NODES: Case[] = [
  {
    name: "a slow result is sent again beside its request, after 250 ms, which double after three attempts",
    steps: [
      working(),
      deliver(step("add")),
      { ...FINISH, respond: "nothing" },
      times(3, { ...FINISH, afterMs: 250, respond: "nothing" }),
      { ...finished({ failure: null }), afterMs: 500 },
      { passMs: 15_000 },
      NO_WARNING,
    ],
  },
  {
    name: "a slow Detach is sent again beside its request",
    steps: [
      working(),
      { call: "close" },
      { request: "Detach", respond: "nothing" },
      { request: "Detach", afterMs: 250, respond: DONE },
      { returns: null, afterMs: { min: 0, max: 20 } },
      NO_WARNING,
    ],
  },
  {
    name: "a silent stream is replaced after 2 s, and one that does not open after 500 ms, which double after three attempts",
    steps: [
      working(),
      [deliver(step("add")), finished({ failure: null })],
      { respondTo: "stream", respond: { message: {}, next: "nothing" } },
      { aborts: "stream", afterMs: 2_000 },
      ...[500, 500, 500, 1_000].map((afterMs): Step[] => [
        { ...WATCH, with: { received: "1" }, as: "slow", respond: "nothing" },
        { aborts: "slow", afterMs },
      ]),
      { ...WATCH, as: "stream", respond: OPEN },
      [deliver(step("add"), 2), finished({ failure: null }, 2)],
    ],
  },
  {
    name: "a renewal that times out after a later one has succeeded is no outage",
    steps: [working(), { ...RENEWAL, respond: "nothing" }, { passMs: 15_000 }, NO_WARNING],
  },
  {
    name: "after two leases without a renewal, a worker attaches again, although no node has said claim_lost",
    steps: [
      working(),
      { ...RENEWAL, respond: GRANT },
      { whenever: "RenewAttachment", respond: "nothing" },
      { request: "Attach", afterMs: { min: 24_000, max: 25_100 }, respond: "nothing" },
    ],
  },
  {
    name: "a slow Attach of a worker is sent again beside its request, and the attachment that comes late is detached",
    steps: [
      working(),
      { respondTo: "stream", respond: { message: {}, next: { error: "claim_lost" } } },
      { request: "Attach", as: "slow", respond: "nothing" },
      { request: "Attach", afterMs: 500, respond: worker("second") },
      { ...WATCH, with: { attachment: "second" }, respond: OPEN },
      { respondTo: "slow", respond: worker("late") },
      { request: "Detach", with: { attachment: "late" }, afterMs: 0, respond: DONE },
    ],
  },
  {
    name: "when its home stops, a worker attaches again at once, and warns of nothing",
    steps: [
      working(),
      { respondTo: "stream", respond: { message: {}, next: { error: "claim_lost" } } },
      { request: "Attach", afterMs: FIRST_PAUSE, respond: { error: "stopped" } },
      { request: "Attach", respond: "connection refused" },
      { request: "Attach", respond: worker("second") },
      [{ ...WATCH, with: { attachment: "second" }, as: "stream", respond: OPEN }, { passMs: 100 }],
      [deliver(step("add")), finished({ failure: null })],
      NO_WARNING,
    ],
  },
  {
    name: "a worker that finds no node for 3 s warns once",
    steps: [
      working(),
      { whenever: "Attach", respond: "connection refused" },
      { respondTo: "stream", respond: { message: {}, next: { error: "claim_lost" } } },
      [{ passMs: 2_900 }, NO_WARNING],
      [{ passMs: 10_000 }, { call: "warnings", returns: 1 }],
    ],
  },
];

function misroutedCalls(respond: Response & { readonly error: string }): Case[] {
  const soon = { afterMs: { min: 25, max: 50 }, respond };
  return [
    {
      name: `after ${respond.error}, a worker keeps its attachment, and soon retries a renewal`,
      steps: [
        working(),
        { ...RENEWAL, respond },
        times(8, { ...RENEWAL, ...soon }),
        { ...RENEWAL, ...soon, with: { attachment: "first" }, respond: GRANT },
        NO_WARNING,
      ],
    },
    {
      name: `after ${respond.error}, a worker retries its results, its stream and Detach without a back-off`,
      steps: [
        working(),
        [deliver(step("add")), { ...FINISH, respond }],
        times(8, { ...FINISH, ...soon }),
        finished({ failure: null }),
        { respondTo: "stream", respond: "connection breaks" },
        { ...WATCH, respond },
        times(8, { ...WATCH, ...soon }),
        { ...WATCH, with: { attachment: "first" }, respond: OPEN },
        [{ call: "close" }, { request: "Detach", respond }],
        times(8, { request: "Detach", ...soon }),
        [{ request: "Detach", respond: DONE }, { returns: null }],
        NO_WARNING,
      ],
    },
  ];
}

const LACKS_FLAG = { error: "not_supported", saying: "start it with --workers" } as const;

const NODES_WITHOUT_THE_FLAG: Case[] = [
  ...MISROUTED.flatMap(misroutedCalls),
  {
    name: "a process with only actors retries a refused Attach without a back-off, until a node has the flag",
    steps: [
      NODES,
      [
        { call: "attach", keyStates: ["games/"] },
        { request: "Attach", respond: LACKS_FLAG },
      ],
      times(8, { request: "Attach", afterMs: FIRST_PAUSE, respond: LACKS_FLAG }),
      { returns: null },
      NO_WARNING,
    ],
  },
  {
    name: "if all nodes lack the flag, attach fails after 3 s with the node's fix",
    steps: [
      { whenever: "Attach", respond: LACKS_FLAG },
      { call: "attach", keyStates: ["games/"] },
      { fails: "not_supported", saying: "--workers", afterMs: { min: 3_000, max: 3_100 } },
    ],
  },
  {
    name: "in the background, that refusal is logged after 3 s, and repeated slowly",
    steps: [
      { whenever: "Attach", respond: LACKS_FLAG },
      { call: "attach", keyStates: ["games/"], background: true, returns: null },
      [{ passMs: 2_900 }, NO_WARNING],
      [{ passMs: 200 }, { call: "warnings", returns: 1 }],
      { request: "Attach", afterMs: { min: 400, max: 2_000 }, respond: "nothing" },
    ],
  },
  {
    name: "if a balancer has taken the first Attach to a sidecar, wrong_node does not fail attach",
    steps: [
      NODES,
      { call: "attach", keyStates: ["games/"] },
      { request: "Attach", respond: { message: ATTACHMENT } },
      { ...RENEWAL, respond: { error: "wrong_node" } },
      { returns: null },
    ],
  },
  {
    name: "a worker that attaches again leaves a sidecar before any renewal, and goes on to a node with the flag",
    steps: [
      working(),
      { respondTo: "stream", respond: { message: {}, next: { error: "claim_lost" } } },
      {
        request: "Attach",
        respond: { message: { ...ATTACHMENT, attachment: "sidecar" } },
      },
      { request: "Detach", with: { attachment: "sidecar" }, respond: DONE },
      { request: "Attach", afterMs: FIRST_PAUSE, respond: worker("second") },
      { ...RENEWAL, with: { attachment: "second" }, respond: GRANT },
      NO_WARNING,
    ],
  },
];

export const WORKERS: readonly Case[] = [
  ...STEPS,
  ...REFUSALS,
  ...SLOW_NODES,
  ...NODES_WITHOUT_THE_FLAG,
];
