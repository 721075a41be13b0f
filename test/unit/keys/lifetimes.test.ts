// Lifetimes of keys through the library, on a real file and in real time.
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { Hedgerow, memoryNetwork } from "../../../src/index.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { until } from "../../kit/wait.ts";
import { STALL_PROOF } from "../../kit/started.ts";

test("a key with a ttl expires, and `onEphemeralLost` brings a registry's entry back until its node stops", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/hedgerow-lifetimes-`);
  const path = `${folder.path}/hedgerow.db`;
  const shared = {
    store: `sqlite:${path}`,
    network: memoryNetwork(),
    ...STALL_PROOF,
    logger: silentLogger,
  };
  await using observer = await Hedgerow.start({ ...shared, address: "observer:1" });
  const isGone = async (key: string) => (await observer.get(key)).length === 0;
  const registered: string[] = [];
  const register = async () => {
    registered.push((await pod.put("pods/a", "up", { ephemeral: true })).version);
  };
  await using pod = await Hedgerow.start({
    ...shared,
    address: "pod:1",
    onEphemeralLost: register,
  });
  await register();

  const { timestamp } = await pod.put("short", "value", { ttl: "1s" });
  using file = new Database(path);
  file.run("PRAGMA busy_timeout = 10000");
  file.run("DELETE FROM locktable WHERE name LIKE 'hedgerow/ephemeral/%'");
  await until("the key has expired", () => isGone("short"));
  const [tombstone] = await observer.get("short", { limit: -1 });
  expect(tombstone?.timestamp).toBeGreaterThanOrEqual(timestamp + 1e6);

  await until("the pod has registered again", () => registered.length > 1);
  expect(await observer.get("pods/a")).toMatchObject([{ version: registered.at(-1) }]);
  await pod.stop();
  await until("the entry is gone", () => isGone("pods/a"));
});
