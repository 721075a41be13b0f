// Two attached services on the same tables, each with a cluster of its own.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect, textOf } from "../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { ANY_PORTS, serve, startProcess } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { callApi, type Status } from "./processes.ts";
import { describeOnStores, SPANNER } from "./stores.ts";

const SERVICE = [process.execPath, join(import.meta.dir, "children/counting-service.ts")];
const NAMES = ["games", "orders"] as const;
const TRIMMED_MS = 300_000;

const keysOf = (name: string) => Array.from({ length: 20 }, (_, i) => `${name}/${i}`);

describeOnStores("two services", (kind) => {
  test("each serves all its keys, leads, fires its alarms, calls the other, and has its history trimmed", async () => {
    const folder = await temporaryFolder();
    const store = await kind.make();
    atEnd(() => store[Symbol.asyncDispose]());
    if (kind === SPANNER)
      expect(
        await startProcess(["schema", "upgrade", ...store.flags], folder, store.env).ended(),
      ).toBe(0);
    const flagsOf = (name: string, prefix = `${name}/`) => [
      ...store.flags,
      ...["--lock-name", name, "--attach", "--shards", "7", "--state-prefix", prefix],
    ];
    const startCluster = async (name: string) => {
      const start = () => serve(folder, flagsOf(name), PROGRAM, store.env);
      return [await start(), await start()] as const;
    };
    const nodes = { games: await startCluster("games"), orders: await startCluster("orders") };
    const services = NAMES.map((name) => {
      const [other] = nodes[name === "games" ? "orders" : "games"];
      const processes = nodes[name].map(({ url }) =>
        startProcess([url, `${name}/`, other.url], folder, {}, SERVICE),
      );
      const client = connect(nodes[name][0].url, { timeoutMs: 60_000 });
      atEnd(() => client.close());
      return { name, processes, client };
    });

    for (const { name, processes, client } of services) {
      const printing = (word: string) => processes.filter(({ stdout }) => stdout.includes(word));
      await until(`${name} has attached`, () => printing("attached").length === 2);
      await until(`${name} has a leader`, () => printing("leads").length > 0);
      const status = await callApi<Status>(nodes[name][0].url, "Status", {});
      expect(nodes[name].map(({ peer }) => peer)).toContain(
        status.ok ? `${status.value.leader}` : "",
      );
      for (const key of keysOf(name))
        expect(textOf(await client.sendToOwner(key, ""))).toBe(`${name}/ 1`);
    }
    for (const { name, client } of services) {
      const other = name === "games" ? "orders" : "games";
      expect(textOf(await client.sendToOwner(`${name}/0`, `${other}/called`))).toBe(`${other}/ 1`);
    }

    const refused = ["serve", ...ANY_PORTS, ...flagsOf("third", "games/chess/")];
    const third = startProcess(refused, folder, store.env);
    expect(await third.ended()).not.toBe(0);
    expect(third.stderr).toMatch(/the cluster \W+games\W+ uses the same tables/);

    for (const { name, client } of services) {
      const history = async (key: string) =>
        (await client.get(key, { limit: -1 })).map(({ value }) => JSON.parse(value));
      for (const key of keysOf(name)) {
        await until(`the alarm of ${key}`, async () => (await history(key))[0].alarms === 1);
      }
      const [last] = keysOf(name).slice(-1) as [string];
      expect(await history(last)).toHaveLength(2);
    }
    for (const { name, client } of services) {
      for (const key of keysOf(name).flatMap((key) => [key, `__alarms/${key}`])) {
        const isTrimmed = async () => {
          const versions = await client.get(key, { limit: -1 });
          if (versions.length > 1) await Bun.sleep(1_000);
          return versions.length === 1;
        };
        await until(`${key} is trimmed`, isTrimmed, TRIMMED_MS);
      }
      const { value = "" } = (await client.getEntry(`${name}/0`)) ?? {};
      expect(JSON.parse(value)).toEqual({ messages: 1, alarms: 1 });
    }
  }, 900_000);
});
