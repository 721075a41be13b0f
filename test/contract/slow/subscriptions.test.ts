// Named alarms and calls with an id through a whole node. test/process/subscriptions.test.ts has them on SQLite.
import { expect, test } from "bun:test";
import { Hedgerow, type HedgerowOptions, silentLogger } from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { freshDatabase } from "../../kit/spanner/database.ts";
import { describeWithEmulator } from "../../kit/spanner/rule.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { Subscription } from "../../process/subscriptions.ts";
import { setVariables } from "../../unit/observe/tracing-kit.ts";

const NAME = "names fire in order, a deletion drops them, and an id outlives the deletion";
const TABLES = { lockTable: "subs_locks", logTable: "subs_log" };

async function expectSubscriptions(store: HedgerowOptions["store"]): Promise<void> {
  await using node = await Hedgerow.start({
    ...{ ...STALL_PROOF, ...TABLES, store, address: "127.0.0.1:0", tls: "none" },
    ...{ logger: silentLogger, shards: 3, actors: [Subscription] },
  });
  const sub = node.actor(Subscription, "ann");
  const patient = sub.with({ timeoutMs: 60_000 });
  const pay = () => sub.with({ timeoutMs: 60_000, id: "event-1" }).pay(5);
  expect([await pay(), await pay()]).toEqual([5, 5]);
  await patient.start(0);
  await until("the alarms", async () => (await sub.state()).fired.length === 2);
  expect(await sub.state()).toEqual({ paid: 5, fired: ["charge", "renew"] });

  await patient.start(3_600_000);
  expect(await node.getEntry("__timers/subs/ann")).toBeDefined();
  await node.delete(sub.key);
  expect(await node.getEntry("__timers/subs/ann")).toBeUndefined();
  expect([await pay(), await node.getEntry(sub.key)]).toEqual([5, undefined]);
}

describeWithPostgres("PostgreSQL", () => {
  test(NAME, async () => await expectSubscriptions((await sharedPostgres()).url));
});

describeWithEmulator("Spanner", () => {
  test(NAME, async () => {
    await using database = await freshDatabase([]);
    setVariables({ SPANNER_EMULATOR_HOST: database.host });
    const store = `spanner:${database.path}`;
    const tables = ["--lock-table", TABLES.lockTable, "--log-table", TABLES.logTable];
    const applied = await cli(["schema", "apply", "--store", store, ...tables], {
      SPANNER_EMULATOR_HOST: database.host,
    });
    expect(applied.code, applied.stderr).toBe(0);
    await expectSubscriptions(store);
  });
});
