// The steps of a key's state in an attached process.
import type { Case, Fields, Step } from "../case.ts";
import { ATTACHMENT, listing, NODE } from "./attached-node.ts";
import { DONE, pauseAfter } from "./responses.ts";
import {
  alarm,
  attachedWith,
  deliver,
  dialogue,
  failure,
  finished,
  message,
  NODE_WITH_STEPS,
  plain,
  type Round,
} from "./scripts.ts";

/** The initial state of each runner's game. */
const INITIAL = {
  count: 0,
  player: "x",
  ratio: 0.5,
  scores: { a: 1 },
  board: { size: 3 },
  moves: [],
};
const MAX_STATE_BYTES = 65_536;
/** The length of `player` with which the state has its largest size. */
const LONGEST_PLAYER = MAX_STATE_BYTES - JSON.stringify({ ...INITIAL, player: "" }).length;
const YEAR_MS = 365 * 86_400_000;

const ATTACHED = attachedWith();
const NO_PREFIX = { error: "not_found", saying: "no such state prefix: add it" } as const;

/** The request with the results of these deliveries. */
function sent(...numbers: number[]) {
  const results = numbers.map((number) => ({ number: String(number) }));
  return { request: "FinishDeliveries", with: { results } } as const;
}

/** The results of these scripts, numbered from 3, collect behind two requests in flight. Then the first request ends. */
function readyTogether(...scripts: string[]): Step[] {
  return [
    ...[1, 2].flatMap((number): Step[] => [
      deliver(message("add"), number),
      { ...sent(number), as: `result ${number}`, respond: "nothing" },
    ]),
    ...scripts.flatMap((script, i): Step[] => [deliver(message(script), 3 + i), { passMs: 10 }]),
    { respondTo: "result 1", respond: DONE },
  ];
}

/** The result of a step that changes exactly this, and not its state. */
function changes(change: Fields = {}): Fields {
  return { reply: "", change: { exactly: change } };
}

/** The result of a step that stores the initial state with these fields. */
function stores(fields: Fields, change: Fields = {}): Fields {
  const state = { json: { ...INITIAL, ...fields } };
  return {
    reply: "",
    change: { state, alarmInMs: null, cancelAlarm: null, delete: null, ...change },
  };
}

function replies(text: string): Fields {
  return { ...changes(), reply: btoa(text) };
}

function played(name: string, ...rounds: Round[]): Case {
  return { name, steps: [ATTACHED, dialogue(...rounds)] };
}

const STATES: readonly Case[] = [
  played(
    "a key without a state begins with a fresh copy of the initial state",
    [
      message("add resize append unscore"),
      stores({ count: 1, board: { size: 4 }, moves: [{ cell: 9 }], scores: {} }),
    ],
    [message("add"), stores({ count: 1 })],
  ),
  played(
    "nothing of a failed or rejected step survives",
    [message("add resize fail", { count: 5 }), failure("failing on purpose")],
    [message("add resize reject:no", { count: 5 }), { rejection: { code: "no" }, change: null }],
    [message("add", { count: 5 }), stores({ count: 6 })],
  ),
  played(
    "fields that the stored state lacks get their initial values",
    [message("add", { player: "o" }), stores({ count: 1, player: "o" })],
    [message("add", {}), stores({ count: 1 })],
  ),
  played(
    "a deleted entry of a map stays deleted",
    [message("unscore", INITIAL), stores({ scores: {} })],
    [message("add", { scores: {} }), stores({ count: 1, scores: {} })],
    [message("add", { scores: { b: 2 } }), stores({ count: 1, scores: { b: 2 } })],
  ),
  played(
    "a stored value that is no JSON object fails the step, and the error names the key",
    ...["", "secret", "[]", "null", "7", '"text"', "{}{}"].map(
      (stored) => [message("show", stored), failure("games/7")] as const,
    ),
  ),
  played(
    "a stored field of another type fails the step, and the error names key and field",
    [message("show", { count: "seven" }), failure("games/7", "count")],
    [message("show", { moves: {} }), failure("games/7", "moves")],
  ),
  played("a state with NaN fails the step, and the error names the field", [
    message("nan"),
    failure("ratio"),
  ]),
  played(
    "a state has at most 64 KiB, and the error names its largest field",
    [message(`fill:${LONGEST_PLAYER}`), stores({ player: "p".repeat(LONGEST_PLAYER) })],
    [message(`fill:${LONGEST_PLAYER + 1}`), failure("player")],
  ),
  played(
    "a step that only reads stores nothing, however the state was written",
    [message(""), changes()],
    [message("", { count: 1 }), changes()],
    [message("", '{ "ratio": 1.50, "player": "\\u0078" }'), changes()],
    [message("", { later: [1], ...INITIAL }), changes()],
    [message("fill:1", { player: "p" }), changes()],
  ),
  played(
    "stored fields that the type lacks are kept, at any depth",
    [
      message("add resize", {
        ...INITIAL,
        later: { a: [1, null] },
        board: { size: 5, color: "red" },
      }),
      stores({ count: 1, later: { a: [1, null] }, board: { size: 6, color: "red" } }),
    ],
    [
      message("add", { moves: [{ cell: 1, by: "x" }] }),
      stores({ count: 1, moves: [{ cell: 1, by: "x" }] }),
    ],
    [
      message("append", { moves: [{ cell: 1, by: "x" }] }),
      stores({ moves: [{ cell: 1, by: "x" }, { cell: 9 }] }),
    ],
  ),
  played(
    "a stored field that differs only in case is another field, and beside a missing one it fails the step",
    [message("add", { ...INITIAL, Count: 7 }), stores({ count: 1, Count: 7 })],
    [message("add", { Count: 7 }), failure("games/7", "count", "Count")],
  ),
  played(
    "a stored state with over 100 levels opens, and one that the language cannot read names the limit",
    [
      message("add", withLevels(120)),
      { change: { state: { containing: ['"count":1', "[".repeat(120)] } } },
    ],
    [
      message("add", withLevels(30_000)),
      {
        anyOf: [
          failure("games/7", "the limit is 100 levels"),
          { change: { state: { containing: ['"count":1', "[".repeat(30_000)] } } },
        ],
      },
    ],
  ),
  played("an integer beyond 2^53 is kept exactly, or fails the step", [
    message("add", JSON.stringify(INITIAL).replace("{", '{"later":{"id":9007199254740993},')),
    {
      anyOf: [
        { change: { state: { containing: ["9007199254740993"] } } },
        failure("games/7", "later"),
      ],
    },
  ]),
];

const ALARMS: readonly Case[] = [
  played(
    "an alarm for a key without a state stores the initial state",
    [message("alarm:20000"), stores({}, { alarmInMs: 20_000 })],
    [message("alarm:20000", { count: 1 }), changes({ alarmInMs: 20_000 })],
    [message("alarm:20000 cancel"), changes({ cancelAlarm: true })],
  ),
  played(
    "an alarm's delay is at least 0, and at most 50 years",
    [message("alarm:-5", {}), changes({ alarmInMs: 0 })],
    [message(`alarm:${50 * YEAR_MS}`, {}), changes({ alarmInMs: 50 * YEAR_MS })],
    [message(`alarm:${51 * YEAR_MS}`, {}), failure("50 years", "a delay, not a time")],
  ),
  played(
    "the last call counts for the alarm",
    [message("alarm:1000 alarm:2000", {}), changes({ alarmInMs: 2_000 })],
    [message("alarm:1000 cancel", {}), changes({ cancelAlarm: true })],
    [message("cancel alarm:1000", {}), changes({ alarmInMs: 1_000 })],
  ),
  played(
    "a step that deletes changes nothing else, and can set no alarm afterwards",
    [message("add alarm:1000 delete", {}), changes({ delete: true })],
    [message("delete cancel add", {}), changes({ delete: true })],
    [message("delete alarm:1000", {}), failure("delete")],
  ),
  {
    name: "an alarm calls its own handler, which can change the state and set the next alarm",
    steps: [
      attachedWith({ onAlarm: "add alarm:500" }),
      dialogue([alarm({ count: 1 }), stores({ count: 2 }, { alarmInMs: 500 })]),
    ],
  },
  {
    name: "without a handler of alarms, a step that sets one fails, and so does an alarm",
    steps: [
      attachedWith({ onAlarm: undefined }),
      dialogue(
        [message("alarm:1000"), failure()],
        [alarm({}), failure()],
        [message("cancel", {}), changes({ cancelAlarm: true })],
      ),
    ],
  },
];

const RUNNING: readonly Case[] = [
  played(
    "a step has its key, its attempt and the time of the pending alarm",
    [message("show"), replies("games/7 1 none 0")],
    [
      { ...message("show", { count: 4 }, { alarmTime: "2030-01-01T00:00:00.250Z" }), attempt: 3 },
      replies(`games/7 3 ${Date.UTC(2030, 0) + 250} 4`),
    ],
  ),
  {
    name: "a step for a prefix without a handler fails, and never reaches the handler of keys",
    steps: [
      attachedWith({ plainHandlers: true }),
      dialogue(
        [{ ...message("", {}, { prefix: "carts/" }), key: "carts/7" }, failure("carts/")],
        [plain("KEY", ""), { reply: btoa("plain"), change: null }],
      ),
    ],
  },
  played("a step for another token is refused", [
    { ...message("add"), token: "6" },
    { refused: true, change: null },
  ]),
  {
    name: "a step that returns after its cancellation has no change",
    steps: [
      ATTACHED,
      deliver(message("add wait")),
      { respondTo: "stream", respond: { message: { canceled: ["1"] }, next: "nothing" } },
      finished(failure()),
    ],
  },
  {
    name: "a step that returns after its timeout has no change",
    steps: [
      ATTACHED,
      deliver(message("add wait")),
      { ...finished(failure()), afterMs: { min: 4_900, max: 5_250 } },
    ],
  },
  {
    name: "a step begins after the previous step of its key has ended",
    steps: [
      ATTACHED,
      deliver(message("forward")),
      { request: "SendToOwner", as: "first", respond: "nothing" },
      [deliver(message("forward"), 2), { passMs: 1_000 }],
      [{ respondTo: "first", respond: DONE }, finished(changes())],
      [{ request: "SendToOwner", respond: DONE }, finished(changes(), 2)],
    ],
  },
  {
    name: "a step's own message passes on its callers",
    steps: [
      ATTACHED,
      deliver({ ...message("forward"), callers: "chain" }),
      { request: "SendToOwner", with: { key: "other", callers: "chain" }, respond: DONE },
      finished(changes()),
    ],
  },
  {
    name: "a result that is too large for a proxy becomes a failure without its change",
    steps: [
      ATTACHED,
      deliver(message("add")),
      { ...finished(stores({ count: 1 })), respond: { error: "too_large" } },
      finished(failure("too large")),
    ],
  },
  {
    name: "if shared results are too large for a proxy, only the result that is too large by itself becomes a failure",
    steps: [
      ATTACHED,
      readyTogether("add", "fill:60000", "add"),
      { ...sent(3, 4, 5), respond: { error: "too_large" } },
      { ...finished(stores({ count: 1 }), 3), afterMs: 0 },
      { ...sent(4, 5), afterMs: 0, respond: { error: "too_large" } },
      { ...sent(4), afterMs: 0, respond: { error: "too_large" } },
      finished(failure("too large"), 4),
      finished(stores({ count: 1 }), 5),
    ],
  },
  {
    name: "results that are ready share requests of at most 256 KiB, and each keeps its own outcome",
    steps: [
      ATTACHED,
      readyTogether(...Array<string>(5).fill("fill:60000"), "fail", "add"),
      { ...sent(3, 4, 5, 6), respond: DONE },
      {
        request: "FinishDeliveries",
        with: {
          results: [
            { number: "7", reply: "" },
            { number: "8", ...failure("failing on purpose") },
            { number: "9", ...stores({ count: 1 }) },
          ],
        },
        respond: DONE,
      },
    ],
  },
];

const ATTACHING: readonly Case[] = [
  {
    name: "attach names its handlers of states, and owns keys without handling plain ones",
    steps: [
      NODE,
      { call: "attach", keyStates: ["games/"], onAlarm: "add", alarmTimeoutMs: 1_500 },
      {
        request: "Attach",
        with: {
          stateHandlers: {
            handlers: [{ prefix: "games/", handlesAlarm: true, alarmTimeoutMs: 1_500 }],
          },
        },
        respond: { message: ATTACHMENT },
      },
      {
        request: "RenewAttachment",
        with: { roles: { owns: true, handlesKey: null } },
        respond: listing({}),
      },
      { returns: null },
    ],
  },
  {
    name: "a state without a handler of alarms takes no alarms",
    steps: [
      { call: "attach", keyStates: ["games/"] },
      {
        request: "Attach",
        with: { stateHandlers: { handlers: [{ prefix: "games/", handlesAlarm: null }] } },
        respond: "nothing",
      },
    ],
  },
  ...Object.entries({ empty: [""], overlapping: ["games/", "games/big/"] }).map(
    ([kind, keyStates]): Case => ({
      name: `attach refuses ${kind} prefixes without a request`,
      steps: [
        { call: "attach", keyStates },
        { fails: "invalid_argument", saying: "prefix" },
      ],
    }),
  ),
  {
    name: "attach fails at once if the cluster lacks the prefix",
    steps: [
      { call: "attach", keyStates: ["games/"] },
      { request: "Attach", with: { allowsUnserved: null }, respond: NO_PREFIX },
      { fails: "not_found", saying: NO_PREFIX.saying, afterMs: 0 },
    ],
  },
  {
    name: "in the background, attach lets the node serve only the prefixes that exist",
    steps: [
      { call: "attach", keyStates: ["games/"], background: true, returns: null },
      { request: "Attach", with: { allowsUnserved: true }, respond: NO_PREFIX },
      { request: "Attach", afterMs: { min: 500, max: 1_000 }, respond: "nothing" },
    ],
  },
  {
    name: "once attach has returned, so does each later attachment",
    steps: [
      NODE_WITH_STEPS,
      { call: "attach", keyStates: ["games/"], returns: null },
      { request: "RenewAttachment", afterMs: 4_000, respond: { error: "claim_lost" } },
      { request: "Attach", with: { allowsUnserved: true }, respond: "nothing" },
    ],
  },
  {
    name: "at a node without shards, a process that cannot be a worker fails at once, with the node's fix",
    steps: [
      { call: "attach", keyStates: ["games/"], plainHandlers: true },
      { request: "Attach", respond: { error: "not_supported", saying: "start it with --shards" } },
      { fails: "not_supported", saying: "--shards", afterMs: 0 },
    ],
  },
  {
    name: "in the background, a missing prefix is logged once, and tried again slowly",
    steps: [
      { call: "attach", keyStates: ["games/"], background: true, returns: null },
      { request: "Attach", respond: NO_PREFIX },
      { request: "Attach", respond: NO_PREFIX, afterMs: pauseAfter(1, 1_000, 10_000) },
      { request: "Attach", respond: NO_PREFIX, afterMs: pauseAfter(2, 1_000, 10_000) },
      { call: "logLines", returns: 1 },
      NODE_WITH_STEPS,
      { request: "RenewAttachment", with: { roles: { owns: true } }, respond: listing({}) },
    ],
  },
];

export const STEPS: readonly Case[] = [...STATES, ...ALARMS, ...RUNNING, ...ATTACHING];

function withLevels(levels: number): string {
  const later = `${"[".repeat(levels)}${"]".repeat(levels)}`;
  return JSON.stringify(INITIAL).replace("{", `{"later":${later},`);
}
