import { activityNameOf } from "../../actors/activities/stored-activity.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import {
  ACTIVITY_ROWS,
  ALARM_ROOTS,
  CALL_ROWS,
  keyOfCompanionRow,
} from "../../keys/read/prefix-rules.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";
import { activityCount } from "./activity-importer.ts";
import { CallImporter } from "./call-importer.ts";
import { ExportRecords } from "./export-records.ts";
import { importHistoryTimes } from "./history-times.ts";
import { ImportJournal } from "./import-journal.ts";
import { hasAlarm } from "./imported-activity.ts";
import { KeyImporter } from "./key-importer.ts";
import { KeySpool, type SpooledKey } from "./key-spool.ts";
import { importPauses } from "./pauses.ts";
import { countOf, groupedDigits, keyCount, ProgressLine } from "./progress-line.ts";
import { readClusterClock } from "./read-cluster-clock.ts";
import { quotedKey, readInput } from "./read-input.ts";

/** Alarms that are checked at once. */
const SCAN_KEYS = 100;
const HELD_ALARMS_WARNING =
  "some imported alarms or activities may run up to an hour late: run the import again to give them their times";

export default command({
  operands: {
    "[FILE]":
      'output of "hedgerow export", "etcdctl get --prefix -w json" or "consul kv export"; without FILE or with -, read stdin',
  },
  flags: {
    ...typedFlags("Keys", {
      dryRun: {
        ...values.SWITCH,
        help: "check the input, compare it with the cluster, and write nothing",
      },
      replace: {
        ...values.SWITCH,
        help: "overwrite keys that exist, instead of keeping them; if this input was imported completely before, also bring back its alarms that have fired, its activities that have ended, and its actors that were deleted since",
      },
      skipInvalid: {
        ...values.SWITCH,
        help: "leave out entries that cannot be imported, such as binary values, or queued calls if the cluster has no inbox; without this flag, such an entry stops the import before it writes anything",
      },
      dropFlags: {
        ...values.SWITCH,
        help: "import the keys that had flags in Consul, without their flags; without this flag, such keys cannot be imported",
      },
      leaseTtl: {
        ...values.optionalTtl,
        help: "let the keys that had a lease in etcd expire after this time, from 1s to 3650d; without this flag, such keys cannot be imported",
      },
    }),
    ...BULK_CLIENT_FLAGS,
    ...JSON_FLAG,
  },
  async run(context, config, [file = "-"]) {
    const { dryRun, replace, skipInvalid, dropFlags, leaseTtl } = config;
    using spool = new KeySpool();
    using records = new ExportRecords();
    using progress = new ProgressLine(context);
    const input = await readInput(context, {
      file,
      leaseTtlMs: leaseTtl,
      dropFlags,
      spool,
      records,
      progress,
    });
    const { invalid, ids, historyTimes } = input;
    if (invalid > 0 && !skipInvalid) {
      const problem = `${keyCount(invalid)} cannot be imported, so nothing was written`;
      throw usageError(`${problem}: correct the input, or add --skip-invalid`);
    }
    const { keys, pauses, calls } = await withBulkClient(context, config, async (client) => {
      const now = await readClusterClock(client, context.runtime.clock);
      const { prefixes } = await client.statePrefixes({});
      for (const warning of silentWorkWarnings(prefixes, spool)) await progress.remark(warning);
      const alarmRoots = ALARM_ROOTS.filter((root) => spool.hasPrefix(root));
      const actorPrefixes = [...ALARM_ROOTS, ...(prefixes ?? [])];
      const isActorKey = (key: string) =>
        actorPrefixes.some((prefix) => key.startsWith(prefix)) ||
        alarmRoots.some((root) => spool.has(root + key));
      const belongsToActor = (key: string) =>
        isActorKey(key) || [CALL_ROWS, ...input.prefixes].some((prefix) => key.startsWith(prefix));
      using journal = new ImportJournal(client, { ids, replace, belongsToActor });
      const options = { client, replace, dryRun, now, progress, journal, isActorKey, alarmRoots };
      const ofRecords = { client, progress, dryRun, replace };
      using callImporter = new CallImporter(records.calls, {
        ...ofRecords,
        keys: spool,
        journal,
        skipInvalid,
      });
      await callImporter.plan();
      await importHistoryTimes({ client, progress, dryRun }, historyTimes);
      using importer = new KeyImporter(spool, options);
      try {
        return {
          keys: { ...(await importer.importAll()), invalid },
          pauses: await importPauses(records.pauses, ofRecords),
          calls: await callImporter.queue(),
        };
      } catch (error) {
        const done = `${groupedDigits(importer.done)} of ${keyCount(spool.count)}`;
        if (context.stop.aborted) {
          const sequel = dryRun ? "nothing was written" : "run the import again to continue";
          throw new HedgerowError("canceled", `stopped after ${done}: ${sequel}`, { cause: error });
        }
        const fix = "correct the following error, and run it again to continue";
        if (!dryRun) await progress.remark(`the import is incomplete after ${done}: ${fix}`);
        throw error;
      } finally {
        const { restoredAlarms, restoredActivities, hasHeldAlarms } = importer;
        if (hasHeldAlarms) await progress.remark(HELD_ALARMS_WARNING);
        const warnOfRestored = (what: string, effect: string) =>
          progress.remark(
            `${dryRun ? "would restore" : "restored"} ${what} of an earlier import of this file: those that have ${effect} again`,
          );
        if (restoredAlarms > 0) await warnOfRestored(alarmCount(restoredAlarms), "fired will fire");
        if (restoredActivities > 0)
          await warnOfRestored(activityCount(restoredActivities), "ended will run");
      }
    });
    progress.erase();
    const [hasPauses, hasCalls] = [records.pauses.count > 0, records.calls.count > 0];
    if (config.json) {
      const ofRecords = { ...(hasPauses && { pauses }), ...(hasCalls && { calls }) };
      return printJson(context.stdout, { dryRun, ...keys, ...ofRecords });
    }
    const lines = [summaryLine(keys, "key")];
    if (hasPauses) lines.push(summaryLine(pauses, "pause"));
    if (hasCalls) lines.push(summaryLine({ ...calls }, "queued call"));
    context.stdout.write(`${lines.join("\n")}${dryRun ? " (dry run: nothing was written)" : ""}\n`);
  },
});

/** Problem and fix of the input's alarms and activities that are under no state prefix of the cluster. */
function* silentWorkWarnings(prefixes: readonly string[], spool: KeySpool): Generator<string> {
  const kinds = [
    {
      roots: ALARM_ROOTS,
      isWork: hasAlarm,
      problemOf: (count: number) => `${alarmCount(count)} may never fire`,
    },
    {
      roots: [ACTIVITY_ROWS],
      isWork: ({ key }: SpooledKey) => activityNameOf(key) !== null,
      problemOf: (count: number) => `${activityCount(count)} may never run`,
    },
  ];
  for (const { roots, isWork, problemOf } of kinds) {
    let first: string | undefined;
    let count = 0;
    for (const root of roots) {
      for (const batch of spool.batches(SCAN_KEYS, Infinity, { with: root })) {
        const keys = batch.filter(isWork).map(({ key }) => keyOfCompanionRow(key) ?? "");
        const silent = keys.filter((key) => !prefixes.some((prefix) => key.startsWith(prefix)));
        first ??= silent[0];
        count += silent.length;
      }
    }
    if (first === undefined) continue;
    const add = 'run "hedgerow states add PREFIX --trim-history"';
    yield `${problemOf(count)}, such as that of ${quotedKey(first)}, which is under no state prefix: ${add}`;
  }
}

function alarmCount(count: number): string {
  return countOf(count, "alarm");
}

/** `3 keys: 2 created, 1 unchanged` */
function summaryLine(counts: Readonly<Record<string, number>>, noun: string): string {
  const outcomes = Object.entries(counts).filter(([, count]) => count > 0);
  const total = countOf(
    outcomes.reduce((sum, [, count]) => sum + count, 0),
    noun,
  );
  const parts = outcomes.map(([outcome, count]) => `${groupedDigits(count)} ${outcome}`);
  return parts.length === 0 ? total : `${total}: ${parts.join(", ")}`;
}
