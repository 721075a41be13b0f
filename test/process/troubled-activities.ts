// A program whose activities fail, hang or are late, for the tests of the operators' tools.
import { join } from "node:path";
import { withMarker } from "../../src/actors/activities/activity-marker.ts";
import {
  activityRowOf,
  formatActivity,
  type StoredActivity,
} from "../../src/actors/activities/stored-activity.ts";
import { formatNamedAlarms, NAMED_ALARM_ROWS } from "../../src/actors/alarms/stored-alarm.ts";
import { actor, method, silentLogger } from "../../src/index.ts";
import { temporaryFolder } from "../kit/at-end.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

export const DECLINED = "the <b>bank</b> does not respond";
export const ACTIVITY_TOKENS = {
  rw: "rw-0123456789abcdef",
  ro: "ro-0123456789abcdef",
  reader: "reader-0123456789abcdef",
  shop: "shop-0123456789abcdef",
  other: "other-0123456789abcdef",
} as const;
export const HOUR_MS = 3_600_000;

const TOKEN_LINES = `rw ${ACTIVITY_TOKENS.rw}
ro ${ACTIVITY_TOKENS.ro}
scope reader ${ACTIVITY_TOKENS.reader} ro:orders/*
scope shop ${ACTIVITY_TOKENS.shop} rw:orders/*
scope other ${ACTIVITY_TOKENS.other} rw:games/*
`;

/**
 * Until `repair`, `charge` fails for good and has no `failed`, and the `done` of `book` throws. `wait` runs until it is
 * signaled, one at a time. Each `done` and `failed` appends to the order's `events`.
 */
export async function startTroubledOrders() {
  let isRepaired = false;
  /** The names of the attempts that have begun, and `signal` for each signaled one. */
  const runs: string[] = [];
  const Order = actor({
    prefix: "orders/",
    initial: { events: [] as string[] },
    methods: {
      begin: method([String], (_order, step, name) => step.start(name as "charge", null)),
    },
    activities: {
      charge: {
        attempts: 1,
        run() {
          runs.push("charge");
          if (!isRepaired) throw new Error(DECLINED);
          return null;
        },
        done: ({ events }) => void events.push("charged"),
      },
      book: {
        run: () => runs.push("book"),
        done({ events }) {
          if (!isRepaired) throw new Error("the ledger is closed");
          events.push("booked");
        },
      },
      wait: {
        maxConcurrent: 1,
        async run({ signal }) {
          runs.push("wait");
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
          runs.push("signal");
          throw signal.reason;
        },
        failed: ({ events }, _step, { reason }) => void events.push(reason),
      },
    },
  });
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokens: TOKEN_LINES },
    shards: 3,
    statePrefixes: ["games/"],
    actors: [Order],
    activityGraceMs: 0,
    logger: silentLogger,
  });
  await until("the node leads", () => node.isLeader);
  return {
    node,
    url: node.httpUrl as string,
    runs,
    repair(): void {
      isRepaired = true;
    },
    async eventsOf(order: string): Promise<string[]> {
      return JSON.parse((await node.inspectActor(`orders/${order}`)).state ?? "").events;
    },
    /** Starts an activity, and waits until it runs or has an error. Resolves to its id. */
    async begin(order: string, name: "charge" | "book" | "wait"): Promise<string> {
      const id = await node.actor(Order, order).begin(name);
      await until(`${name} is in trouble`, async () => {
        const { activities } = await node.inspectActor(`orders/${order}`);
        const { phase, error } = activities.find((each) => each.id === id) ?? {};
        return { charge: phase === "failed", book: Boolean(error), wait: phase === "running" }[
          name
        ];
      });
      return id;
    },
    /** Stores an actor with an activity that would take minutes to reach this state. Resolves to its id. */
    async store(key: string, fields: Partial<StoredActivity> & { name: string }): Promise<string> {
      const id = crypto.randomUUID();
      const marker = withMarker(null, { life: "stored", count: 1 }) ?? new Map();
      const activity = {
        life: "stored",
        startedAt: Date.now() - HOUR_MS,
        input: "null",
        ...fields,
      };
      await node.transaction({
        put: [
          { key, value: '{"events":[]}' },
          { key: NAMED_ALARM_ROWS + key, value: formatNamedAlarms(marker) },
          { key: activityRowOf({ key, id }), value: formatActivity(activity) },
        ],
      });
      return id;
    },
  };
}
