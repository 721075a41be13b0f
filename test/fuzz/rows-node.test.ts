import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { messageOf } from "../../src/errors.ts";
import { lockRowName } from "../../src/lease/row-name.ts";
import { AUTHORITY_KEY, loadAuthorities } from "../../src/tls/authority.ts";
import { openSqlite } from "../../src/store/sqlite/open.ts";
import { findMount } from "../../src/store/sqlite/mount.ts";
import { connectFull } from "../contract/world.ts";
import { sqliteWorld } from "../contract/worlds.ts";
import { runtime } from "../kit/rpc/nodes.ts";
import { until } from "../kit/wait.ts";
import { expectTyped } from "./kit/errors.ts";
import { PATIENT, RealNode } from "./kit/real-node.ts";
import { rounds, test } from "./kit/rounds.ts";
import { mutateText, text } from "./kit/texts.ts";

test("a lock row with an invalid writer does not stop a node from starting and leading", async () => {
  const writers = ["a b:1", "", "http://x", "127.0.0.1:80/path", "[", "\0", "x".repeat(5_000)];
  await Promise.all(
    writers.map(async (writer) => {
      const prepare = async (path: string) => {
        const tables = { lockTable: "locktable", logTable: "logtable" };
        await (await openSqlite({ path, ...tables, runtime })).close();
        using database = new Database(path);
        // Without a heartbeat the lock counts as held for one lease.
        const insert = "INSERT INTO locktable (name, token, writer) VALUES (?, 7, ?)";
        database.run(insert, [lockRowName("hedgerow"), writer]);
      };
      await using real = await RealNode.start(prepare, { lease: "2s" });
      await real.node.put("key", "value", PATIENT);
      await until("it knows itself as the leader", () => real.node.leader === real.node.address);
    }),
  );
});

test("CAs from other programs are accepted, or rejected as damaged", async () => {
  await using world = await sqliteWorld();
  const store = await connectFull(world);
  const clock = runtime.clock;
  await loadAuthorities(store.log, clock, "10.0.0.1:8080", null);
  const [good] = await store.log.read(AUTHORITY_KEY, 0);
  const value = good?.value ?? "";
  const insert = "INSERT INTO logtable (timestamp, key, id, value, leader) VALUES (1, ?, ?, ?, '')";
  const outcomes = await rounds(150, async (prng) => {
    const changed = prng.chance(0.2) ? text(prng).toWellFormed() : mutateText(prng, value);
    const id = prng.pick(["1", "2", "999999999999999", "0", "-", "x"]);
    world.sql("DELETE FROM logtable");
    world.sql(insert, AUTHORITY_KEY, id, changed.toWellFormed());
    try {
      const { trusted } = await loadAuthorities(store.log, clock, "10.0.0.1:8080", null);
      expect(trusted[0]).toStartWith("-----BEGIN CERTIFICATE-----");
      return "accepted";
    } catch (error) {
      expect(messageOf(error)).not.toContain("PRIVATE");
      return expectTyped(error, "a CA");
    }
  });
  expect(new Set(outcomes)).toEqual(new Set(["accepted", "store_failed"]));
  await store.close();
});

test("a changed table of mounts gives a mount or none", async () => {
  const line =
    "31 28 0:41 / /run/a\\040b rw - tmpfs tmpfs rw\n28 1 8:1 / / rw - ext4 /dev/sda1 rw\n";
  await rounds(500, (prng) => {
    const mount = findMount(mutateText(prng, line.repeat(1 + prng.int(3))), "/run/a b/file.db");
    expect(mount === null || mount.locking !== undefined).toBe(true);
  });
});
