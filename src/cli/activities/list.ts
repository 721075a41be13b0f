import { HedgerowError } from "../../errors.ts";
import type {
  ActivityStatus,
  CountActivitiesResponse,
  ListActivitiesRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { prefixesOverlap } from "../../keys/state-prefixes/prefix-checks.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { type HedgerowClient, withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { errorLine } from "../exit.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG, typedFlags, values } from "../flags.ts";
import { printJson, printPages, table } from "../output.ts";
import {
  ACTIVITY_COLUMNS,
  activityCells,
  activityCountsJson,
  activityCountsTable,
  activityJson,
  failureAdviceText,
  lateLines,
} from "./activity-output.ts";
import { NAME_FLAG } from "./name-flag.ts";
import { checkActivityPrefix } from "./read-activities.ts";

/** The largest page that a node returns. */
const PAGE_ACTIVITIES = 1_000;
const TROUBLED = ["retrying", "late", "failed"] as const;

type Query = Pick<ListActivitiesRequest, "prefix" | "name" | "phases">;
type Counts = Pick<CountActivitiesResponse, "names" | "partial">;

export default command({
  flags: {
    ...typedFlags("Activities", {
      prefix: {
        ...values.anyText("PREFIX"),
        verbatim: true,
        help: "list only the activities of keys with this prefix; default: all",
      },
      ...NAME_FLAG,
      running: { ...values.SWITCH, help: "list the activities that have a running attempt" },
      retrying: {
        ...values.SWITCH,
        help: "list the activities that wait for a further attempt, also of their last step",
      },
      late: {
        ...values.SWITCH,
        help: "list the activities whose attempt or last step has been due for over 10s",
      },
      failed: {
        ...values.SWITCH,
        help: "list the activities that have stopped until you retry them, or have failed ten times",
      },
      all: { ...values.SWITCH, help: "list all unfinished activities" },
    }),
    ...BULK_CLIENT_FLAGS,
    ...JSON_FLAG,
  },
  run: (context, { prefix, name, all, json, ...config }) =>
    withBulkClient(context, config, async (client) => {
      if (prefix !== "") await checkActivityPrefix(client, prefix, { isPartial: true });
      const chosen = (["running", ...TROUBLED] as const).filter((phase) => config[phase]);
      const query = { prefix, name, phases: all ? [] : chosen.length > 0 ? chosen : [...TROUBLED] };
      const counts = await readCounts(context, client, query);
      const pages = readActivities(client, query);
      if (json) {
        printJson(context.stdout, {
          names: counts?.names.map(activityCountsJson) ?? null,
          partial: counts?.partial ?? true,
          activities: (await Array.fromAsync(pages)).flat().map(activityJson),
        });
      } else {
        if (counts !== null) printCounts(context, counts);
        await printActivities(context, pages, query);
      }
      return counts === null ? 1 : 0;
    }),
});

/** Without a leader that has counts, writes the error and returns null. The list needs only the store. */
async function readCounts(
  { stderr }: CliContext,
  client: HedgerowClient,
  { prefix, name }: Query,
): Promise<Counts | null> {
  try {
    const { names, partial } = await client.countActivities({});
    const chosen = names.filter(
      (each) => prefixesOverlap(each.prefix, prefix) && (name === "" || each.name === name),
    );
    return { names: chosen, partial };
  } catch (error) {
    if (isUnknownMethod(error)) throw error; // the node has no list either
    if (!HedgerowError.is(error, "not_supported", "no_leader", "unavailable", "timeout"))
      throw error;
    stderr.write(errorLine("hedgerow activities", error));
    return null;
  }
}

async function* readActivities(
  client: HedgerowClient,
  query: Query,
): AsyncGenerator<ActivityStatus[]> {
  let after = "";
  do {
    const page = await client.listActivities({ ...query, after, limit: PAGE_ACTIVITIES });
    yield page.activities;
    after = page.next;
  } while (after !== "");
}

function printCounts({ stdout, stderr }: CliContext, { names, partial }: Counts): void {
  if (names.length > 0) stdout.write(`${activityCountsTable(names)}\n`);
  const causes = names.flatMap(lateLines);
  if (causes.length > 0) stdout.write(`${table(causes.map((line) => [line]))}\n`);
  if (partial) stderr.write("the counts are too low: the leader has not read all activities\n");
}

async function printActivities(
  context: CliContext,
  pages: AsyncIterable<ActivityStatus[]>,
  { phases }: Query,
): Promise<void> {
  const causes = new Set<string>();
  async function* cells() {
    for await (const activities of pages) {
      for (const { cause } of activities) causes.add(cause);
      yield activities.map(activityCells);
    }
  }
  const none = `no activity is ${phases.join(" or ") || "unfinished"}`;
  await printPages(context, cells(), { json: false, columns: ACTIVITY_COLUMNS, none });
  context.stdout.write(failureAdviceText(causes));
}
