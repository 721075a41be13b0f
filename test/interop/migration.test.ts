// A rollout renames the field `revenue` to `takings`, from the last release's clients to today's. The three pods have a language each, so
// states pass between all six programs.
//
// A shop's `sell(serial, amount)` adds the amount once for each serial, and returns the sum. Its alarm counts an audit every 2 s.
import { expect, test } from "bun:test";
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { ALARM_ROWS } from "../../src/actors/alarms/stored-alarm.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { installPythonClient } from "../kit/python.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { until } from "../kit/wait.ts";
import { POSTGRES } from "../process/stores.ts";
import { Pod } from "./actor-pods/pods.ts";
import { SalesLoad, SHOPS } from "./actor-pods/sales-load.ts";
import { buildGoProgram, buildWithGoClient } from "./go-kit.ts";

const PATIENCE_MS = 180_000;
const NODE = 0;
const LANGUAGES = [NODE, 1, 2];

type Command = readonly string[];

const program = (name: string) => join(import.meta.dir, "actor-pods", name);

/** The commands of both versions, each for Node, Python and Go. */
async function buildShops(folder: string): Promise<Record<"old" | "current", Command[]>> {
  const release = join(folder, "released");
  await LAST_RELEASE.extract(release, "clients");
  // Node resolves "hedgerow/client" by the nearest package.json.
  await Bun.write(join(release, "shop.mjs"), Bun.file(program("old-shop.mjs")));
  const python = await installPythonClient();
  const goSource = await Bun.file(program("oldshop.go")).text();
  const goModule = await mkdtemp(join(folder, "go-"));
  return {
    old: [
      ["node", join(release, "shop.mjs")],
      ["env", `PYTHONPATH=${join(release, "clients/python/src")}`, python, program("old_shop.py")],
      [await buildWithGoClient(goSource, goModule, join(release, "clients/go"))],
    ],
    current: [
      ["node", program("shop.mjs")],
      [python, program("shop.py")],
      [await buildGoProgram(program("shop.go"))],
    ],
  };
}

/** Starts three pods of version 1, and the load. */
async function startShops() {
  const folder = await temporaryFolder();
  const store = await POSTGRES.make();
  atEnd(() => store[Symbol.asyncDispose]());
  const shops = await buildShops(folder);
  const start = (command: Command | undefined) =>
    Pod.start({ folder, store, prefix: "shops/" }, command as Command);
  const pods: Pod[] = [];
  for (const command of shops.old) pods.push(await start(command));
  const load = new SalesLoad(() => pods.map(({ url }) => url));
  await load.untilSold("every", PATIENCE_MS);

  /** Starts a pod, and then stops the one at its index, as a Deployment does. */
  const replace = async (index: number, command: Command | undefined) => {
    const [previous] = pods.splice(index, 1, await start(command));
    await previous?.end("SIGTERM");
  };
  const readAll = (rows = "") =>
    Promise.all(SHOPS.map((key) => load.client().getEntry(rows + key)));
  const readJson = async (rows = "") =>
    (await readAll(rows)).map((entry) => JSON.parse(`${entry?.value}`));
  return { ...shops, pods, load, replace, readAll, readJson };
}

POSTGRES.describe("a rollout that renames a field", () => {
  test(
    "under load and with a kill, all sums stay right, and a rollback alters no migrated state",
    async () => {
      const { old, current, pods, load, replace, readAll, readJson } = await startShops();
      await replace(NODE, current[NODE]);
      const isMigrated = async () => (await readJson()).some((state) => "takings" in state);
      await until("a state is migrated", isMigrated, PATIENCE_MS);

      await pods[NODE]?.end("SIGKILL");
      const isRefusal = ({ code, message }: { code: string; message: string }) =>
        code === "no_handler" && /version 2.*version 1/.test(message);
      const isRefused = () => [...load.errors.values()].some(isRefusal);
      await until("an old pod refuses a migrated state", isRefused, PATIENCE_MS);
      for (const index of LANGUAGES) {
        await replace(index, current[index]);
        await load.untilSold("some", PATIENCE_MS);
      }
      await load.untilSold("every", PATIENCE_MS);

      for (const index of LANGUAGES) await replace(index, old[index]);
      const [rolledBackAt, migrated] = [Date.now(), await readAll()];
      const alarms = await readJson(ALARM_ROWS);
      load.errors.clear();
      const areRefused = () => [...load.errors.values()].filter(isRefusal).length === SHOPS.length;
      await until("the old pods refuse all states", areRefused, PATIENCE_MS);
      await Bun.sleep(new Date(rolledBackAt + 5_000)); // all alarms are overdue
      expect(await readAll()).toEqual(migrated);
      expect(await readJson(ALARM_ROWS)).toEqual(alarms);

      const waiting = await readJson();
      for (const index of LANGUAGES) await replace(index, current[index]);
      await load.untilSold("every", PATIENCE_MS);
      await load.finish();
      const states = await readJson();
      const ledgers = [...load.ledgers.values()];
      console.log(`${ledgers.reduce((sales, { serial }) => sales + serial, 0)} sales`);
      expect(load.wrongSums).toEqual([]);
      expect(states).toEqual(
        ledgers.map(({ serial, sum }) => ({
          __hedgerow_version: 2,
          takings: sum,
          serial,
          audits: expect.any(Number),
        })),
      );
      // The rows show why an alarm has not fired since the rollback.
      const lastAlarms = await readJson(ALARM_ROWS);
      expect(lastAlarms.filter((_, n) => states[n].audits <= waiting[n].audits)).toEqual([]);
    },
    5 * PATIENCE_MS,
  );

  test(
    "negative control: if migrate drops the field, the senders find wrong sums",
    async () => {
      const { current, load, replace } = await startShops();
      await replace(NODE, ["env", "TEST_DEFECT=1", ...(current[NODE] as Command)]);
      await until("a sum is wrong", () => load.wrongSums.length > 0, PATIENCE_MS);
      expect(load.wrongSums[0]).toMatch(/^shops\/\d+: \d+ instead of \d+$/);
    },
    3 * PATIENCE_MS,
  );
});
