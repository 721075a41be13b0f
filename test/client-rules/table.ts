import { describe, expect, test } from "bun:test";
import { failureOf } from "../kit/wait.ts";
import type { Case } from "./case.ts";
import { ACTOR_ERASURE } from "./cases/actor-erasure.ts";
import { ACTOR_INSPECTION } from "./cases/actor-inspection.ts";
import { ACTOR_REQUESTS } from "./cases/actor-requests.ts";
import { ATTACHED_GRANTS } from "./cases/attached-grants.ts";
import { BROADCASTS } from "./cases/broadcasts.ts";
import { STUCK_WORK, WORK_THAT_ENDS_ITSELF } from "./cases/closing.ts";
import { DEADLINES } from "./cases/deadlines.ts";
import { DROPPED_ROUTES } from "./cases/dropped-routes.ts";
import { EXPIRING_IDS } from "./cases/expiring-ids.ts";
import { FEEDS } from "./cases/feeds.ts";
import { FENCES } from "./cases/fences.ts";
import { GROUPED_LEASES } from "./cases/grouped-leases.ts";
import { HANDLERS } from "./cases/handlers.ts";
import { singly } from "./cases/items.ts";
import { LOCKS_AND_PERMITS } from "./cases/locks-and-permits.ts";
import { MANY_SCHEDULES } from "./cases/many-schedules.ts";
import { MIRRORS } from "./cases/mirrors.ts";
import { OBSERVERS } from "./cases/observers.ts";
import { OVERLOAD } from "./cases/overload.ts";
import { PAGES } from "./cases/pages.ts";
import { PERMIT_OWNERS } from "./cases/permit-owners.ts";
import { PERMIT_TRIES } from "./cases/permit-tries.ts";
import { PUBLISHING } from "./cases/publishing.ts";
import { REASONS } from "./cases/reasons.ts";
import { REJECTIONS } from "./cases/rejections.ts";
import { RETRIES } from "./cases/retries.ts";
import { SCHEDULES } from "./cases/schedules.ts";
import { SCOPES } from "./cases/scopes.ts";
import { RENEWAL_GROUPS } from "./cases/renewal-groups.ts";
import { SHARED_REQUESTS } from "./cases/shared-requests.ts";
import { SHARING_AFTER_DELAYS } from "./cases/sharing-after-delays.ts";
import { SILENT_NODE } from "./cases/silent-node.ts";
import { SLOW_CONSUMERS } from "./cases/slow-consumers.ts";
import { SPILL_READERS } from "./cases/spill-readers.ts";
import { SPILL_STORES } from "./cases/spill-stores.ts";
import { SPILL_WRITERS } from "./cases/spill-writers.ts";
import { STEPS } from "./cases/steps.ts";
import { STREAM_HANDLERS } from "./cases/stream-handlers.ts";
import { STREAM_SENDERS } from "./cases/stream-senders.ts";
import { SUBSCRIPTIONS } from "./cases/subscriptions.ts";
import { TASKS } from "./cases/tasks.ts";
import { UNKNOWN_OUTCOMES } from "./cases/unknown-outcomes.ts";
import { UNREAD_REPLIES } from "./cases/unread-replies.ts";
import { WAITING_STREAMS } from "./cases/waiting-streams.ts";
import { UPDATES } from "./cases/updates.ts";
import { WATCH_STARTS } from "./cases/watch-starts.ts";
import { WATCHES } from "./cases/watches.ts";
import { WORKERS } from "./cases/workers.ts";
import { ENDINGS, resultIn } from "./ending-results.ts";
import { CELLS, playEnding } from "./endings.ts";
import { chosenRelease, type ClientName } from "./runner-commands.ts";
import { CASE_MS, RunnerPool } from "./runner-pool.ts";

const TABLE: Readonly<Record<string, readonly Case[]>> = {
  retries: RETRIES,
  overload: OVERLOAD,
  deadlines: DEADLINES,
  "unknown outcomes": UNKNOWN_OUTCOMES,
  "expiring ids": EXPIRING_IDS,
  "a silent node": SILENT_NODE,
  reasons: REASONS,
  broadcasts: BROADCASTS,
  fences: FENCES,
  pages: PAGES,
  updates: UPDATES,
  schedules: SCHEDULES,
  "many schedules": MANY_SCHEDULES,
  watches: WATCHES,
  "starts of watches": WATCH_STARTS,
  "watches by single streams": singly(WATCHES),
  mirrors: MIRRORS,
  "mirrors by single streams": singly(MIRRORS),
  subscriptions: SUBSCRIPTIONS,
  "subscriptions by single streams": singly(SUBSCRIPTIONS),
  feeds: FEEDS,
  "dropped routes": DROPPED_ROUTES,
  "slow consumers": SLOW_CONSUMERS,
  publishing: PUBLISHING,
  "shared requests": SHARED_REQUESTS,
  "shared requests of actors": ACTOR_REQUESTS,
  "groups of renewals": RENEWAL_GROUPS,
  "leases in groups": GROUPED_LEASES,
  "sharing after delays": SHARING_AFTER_DELAYS,
  "locks and permits": LOCKS_AND_PERMITS,
  "tries for permits": PERMIT_TRIES,
  "owners of permits": PERMIT_OWNERS,
  "grants of an attached process": ATTACHED_GRANTS,
  "handlers of an attached process": HANDLERS,
  "steps of an attached process": STEPS,
  workers: WORKERS,
  "erasure of actors": ACTOR_ERASURE,
  "inspection of actors": ACTOR_INSPECTION,
  rejections: REJECTIONS,
  "observers of an attached process": OBSERVERS,
  tasks: TASKS,
  "stuck work": STUCK_WORK,
  "work that ends itself": WORK_THAT_ENDS_ITSELF,
  scopes: SCOPES,
  "spill stores": SPILL_STORES,
  "spill writers": SPILL_WRITERS,
  "spill readers": SPILL_READERS,
  "senders of streams": STREAM_SENDERS,
  "unread replies of streams": UNREAD_REPLIES,
  "waiting streams": WAITING_STREAMS,
  "handlers of streams": STREAM_HANDLERS,
};

const CONTROLS: readonly (Case & { readonly problem: string })[] = [
  {
    name: "a request that no step expects fails its case",
    steps: [{ call: "get", key: "k" }],
    problem: "unexpected: request 0 to a: Get",
  },
  {
    name: "a single stream in the place of an item fails its case",
    steps: [
      { whenever: "WatchFeed", respond: { error: "not_supported" } },
      [
        { call: "watchPrefix", key: "k/" },
        { request: "WatchPrefix", respond: "nothing" },
      ],
    ],
    problem: "unexpected: request 1 to a: WatchPrefix",
  },
  {
    name: "elements in another order fail their case",
    steps: [
      { call: "subscribe", key: "t" },
      { request: "Subscribe", respond: { message: { data: [btoa("1")] }, next: "nothing" } },
      [{ yields: "1" }, { yields: "subscribed" }],
    ],
    problem: 'the next element is "subscribed"',
  },
  {
    name: "more requests than a step counts fail their case",
    steps: [
      { whenever: "Get", respond: "nothing" },
      [..."xy"].map((key) => ({ call: "get", key })),
      { counts: "Get", lastMs: 1, calls: 2, maxRequests: 1 },
    ],
    problem: "the client has sent 2 calls in 2 requests",
  },
  {
    name: "a field that the runner does not know fails its case",
    steps: [{ call: "get", key: "k", unknownOnPurpose: true } as never],
    problem: "the runner has failed",
  },
];

/** Declares a test for each case. */
export function testTable(client: ClientName): void {
  describe(client, () => {
    const runners = new RunnerPool(client, chosenRelease());

    for (const [topic, cases] of Object.entries(TABLE))
      for (const each of cases)
        test(`${topic}: ${each.name}`, async () => void (await runners.play(each)), CASE_MS);

    for (const [row, column] of CELLS) {
      const expected = resultIn(ENDINGS[column][row], client) as string;
      const check = async () => expect(await playEnding(runners, row, column)).toBe(expected);
      test(`endings: ${row}: ${column}`, check, CASE_MS);
    }

    for (const { problem, ...each } of CONTROLS) {
      const check = async () =>
        expect(String(await failureOf(runners.play(each)))).toContain(problem);
      test(`control: ${each.name}`, check, CASE_MS);
    }
  });
}
