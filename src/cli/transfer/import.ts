import { HedgerowError, usageError } from "../../errors.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";
import { KeyImporter } from "./key-importer.ts";
import { KeySpool } from "./key-spool.ts";
import { groupedDigits, keyCount, ProgressLine } from "./progress-line.ts";
import { readClusterClock } from "./read-cluster-clock.ts";
import { readInput } from "./read-input.ts";

export default command({
  operands: {
    "[FILE]":
      'output of "hedgerow export", "etcdctl get --prefix -w json" or "consul kv export"; - or none: stdin',
  },
  flags: {
    ...typedFlags("Keys", {
      dryRun: {
        ...values.SWITCH,
        help: "check the input, compare it with the cluster, and write nothing",
      },
      replace: { ...values.SWITCH, help: "replace keys that exist; default: keep them" },
      skipInvalid: {
        ...values.SWITCH,
        help: "leave out entries that cannot be imported, such as binary values; default: write nothing",
      },
      leaseTtl: {
        ...values.optionalTtl,
        help: "lifetime of etcd's keys with a lease, 1s to 3650d; empty: such keys cannot be imported",
      },
    }),
    ...BULK_CLIENT_FLAGS,
    ...JSON_FLAG,
  },
  async run(context, config, [file = "-"]) {
    const { dryRun, replace, skipInvalid, leaseTtl } = config;
    using spool = new KeySpool();
    using progress = new ProgressLine(context);
    const { invalid } = await readInput(context, {
      file,
      leaseTtlMs: leaseTtl,
      spool,
      progress,
    });
    if (invalid > 0 && !skipInvalid) {
      const problem = `${keyCount(invalid)} cannot be imported, so nothing was written`;
      throw usageError(`${problem}: correct the input, or add --skip-invalid`);
    }
    const counts = await withBulkClient(context, config, async (client) => {
      const now = await readClusterClock(client, context.runtime.clock);
      const importer = new KeyImporter({ client, replace, dryRun, now, progress });
      try {
        return await importer.importAll(spool);
      } catch (error) {
        const done = `${groupedDigits(importer.done)} of ${keyCount(spool.count)}`;
        if (context.stop.aborted) {
          const sequel = dryRun ? "nothing was written" : "run the import again to continue";
          throw new HedgerowError("canceled", `stopped after ${done}: ${sequel}`, { cause: error });
        }
        const fix = "correct the following error, and run it again to continue";
        if (!dryRun) await progress.remark(`the import is incomplete after ${done}: ${fix}`);
        throw error;
      }
    });
    progress.erase();
    if (config.json) printJson(context.stdout, { dryRun, ...counts, invalid });
    else context.stdout.write(summaryLine({ ...counts, invalid }, dryRun));
  },
});

/** `3 keys: 2 created, 1 unchanged` */
function summaryLine(counts: Readonly<Record<string, number>>, dryRun: boolean): string {
  const outcomes = Object.entries(counts).filter(([, count]) => count > 0);
  const total = keyCount(outcomes.reduce((sum, [, count]) => sum + count, 0));
  const parts = outcomes.map(([outcome, count]) => `${groupedDigits(count)} ${outcome}`);
  const line = parts.length === 0 ? total : `${total}: ${parts.join(", ")}`;
  return dryRun ? `${line} (dry run: nothing was written)\n` : `${line}\n`;
}
