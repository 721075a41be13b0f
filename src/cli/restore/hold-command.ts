import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { LOCK_ROW_PREFIX } from "../../store/reserved-names.ts";
import { adapterFor, openStore, shownStore } from "../../store/open.ts";
import type { Store } from "../../store/ports.ts";
import { changeRestoreHold } from "../../store/restore-hold.ts";
import { type AnyCommandSpec, command } from "../command.ts";
import { interruptible } from "../exit.ts";
import { JSON_FLAG, SERVE_FLAGS } from "../flags.ts";
import { printJson, warningLogger } from "../output.ts";

const { store, lockTable, logTable } = SERVE_FLAGS;

/**
 * The command that stores the hold or releases it. It uses only the store, so it also works before the first node
 * starts. `describe` gets the store's name, and whether the command has changed anything.
 */
export function holdCommand(
  isHeld: boolean,
  describe: (store: string, isChanged: boolean) => string,
): AnyCommandSpec {
  return command({
    flags: { store, lockTable, logTable, ...JSON_FLAG },
    run: interruptible(async ({ runtime, stdout, stderr, stop: signal }, config) => {
      const shown = shownStore(config.store);
      if (adapterFor(config.store).isMissing?.(config.store)) throw noClusterError(shown);
      await using closing = new AsyncDisposableStack();
      const tables = { lockTable: config.lockTable, logTable: config.logTable ?? "" };
      const logger = warningLogger(stderr);
      const opened = await openStore(config.store, { ...tables, runtime, logger, signal });
      closing.defer(() => opened.close());
      // With a wrong store or table the operator would rely on a hold that no node reads.
      if (!(await hasHadNodes(opened, { signal }))) throw noClusterError(shown);
      // Notice a restore now, or the first node would hold again after the release.
      await opened.identity({ signal });
      const isChanged = await changeRestoreHold(opened.settings, isHeld, runtime.random, {
        signal,
      });
      if (config.json) return printJson(stdout, { store: shown, held: isHeld, changed: isChanged });
      stdout.write(`${describe(shown, isChanged)}\n`);
    }),
  });
}

function noClusterError(store: string): HedgerowError {
  const fix = "give the --store and --lock-table of the nodes";
  return new HedgerowError("not_found", `no cluster has run on ${store}: ${fix}`);
}

/** The first node stores the database's id. A SQLite file has none, but has the row of its first leader. */
async function hasHadNodes({ settings, lock }: Store, call: CallOptions): Promise<boolean> {
  if ((await settings.read("database", call)) !== null) return true;
  return (await lock.list(LOCK_ROW_PREFIX, call)).length > 0;
}
