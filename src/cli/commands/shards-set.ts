import { readLease } from "../../lease/cluster-lease.ts";
import { findLockName } from "../../lease/find-lock-name.ts";
import { leaseTiming } from "../../lease/timing.ts";
import { changeSharding } from "../../owners/cluster-sharding.ts";
import { checkShards, PLACEMENTS } from "../../owners/sharding.ts";
import { openStore, shownStore } from "../../store/open.ts";
import { command } from "../command.ts";
import { interruptible } from "../exit.ts";
import { JSON_FLAG, SERVE_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson, warningLogger } from "../output.ts";

const { store, lockTable, lockName } = SERVE_FLAGS;

/** Uses only the store, since no node may run. */
export default command({
  operands: { NUMBER: "a prime: 251 for up to 25 nodes, 1021 for up to 100, 4093 for up to 400" },
  flags: {
    ...typedFlags("Shards", {
      placement: {
        ...values.orNothing(values.word("HOW", PLACEMENTS)),
        help: "how shards are assigned to nodes: rendezvous, or maglev to agree with an Envoy gateway; default: no change",
      },
    }),
    store,
    lockTable,
    lockName,
    ...JSON_FLAG,
  },
  run: interruptible(async ({ runtime, stdout, stderr, stop }, config, [number = ""]) => {
    const shards = Number(number);
    checkShards(shards);
    await using closing = new AsyncDisposableStack();
    const tables = { lockTable: config.lockTable, logTable: "" };
    const logger = warningLogger(stderr);
    const opened = await openStore(config.store, { ...tables, runtime, logger, signal: stop });
    closing.defer(() => opened.close());
    const found = await findLockName(opened.lock, config.lockName);
    const leaseMs = await readLease({ store: opened, lockName: found, givenMs: null });
    const changed = await changeSharding({
      store: opened,
      lockName: found,
      runtime,
      shards,
      signal: stop,
      timing: leaseTiming(leaseMs),
      placement: config.placement,
    });
    const shown = shownStore(config.store);
    if (config.json) return printJson(stdout, { ...changed, store: shown });
    const flags = `--shards ${changed.shards} --placement ${changed.placement}`;
    stdout.write(`changed ${shown}: start all nodes with ${flags} now\n`);
  }),
});
