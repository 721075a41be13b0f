import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, type AttachedClient, connect } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { Subscription } from "../subscriptions.ts";
import { DIRECTIONS, type Version } from "./pod.ts";

const HOUR_MS = 3_600_000;
const VALUES = {
  empty: "",
  expiring: "for an hour",
  "grüße/🦔 \"'\\": 'two\nlines \u2028 "quoted"',
  large: "€".repeat(100_000),
};

/** The programs of both versions, and a function that runs one of them in `folder` and returns its output. */
async function commandsOf(folder: string) {
  const released = [await LAST_RELEASE.binary()];
  const programs = { released, current: PROGRAM };
  const run = async (version: Version, ...words: string[]) => {
    const command = startProcess(words, folder, {}, programs[version]);
    expect(await command.ended(), command.stderr).toBe(0);
    return command.stdout;
  };
  return { programs, run };
}

test.each([...DIRECTIONS])(
  "the %s command exports keys: the %s command imports their values and lifetimes into another cluster",
  async (exporting, importing) => {
    const folder = await temporaryFolder();
    const { programs, run } = await commandsOf(folder);
    const from = await serve(await temporaryFolder(), [], programs[exporting]);
    const to = await serve(await temporaryFolder(), [], programs[importing]);
    await using source = connect(from.url, { timeoutMs: 60_000 });
    await using target = connect(to.url, { timeoutMs: 60_000 });
    for (const [key, value] of Object.entries(VALUES))
      await source.put(key, value, key === "expiring" ? { ttl: HOUR_MS } : {});

    await Bun.write(
      join(folder, "keys.jsonl"),
      await run(exporting, "export", "--server", from.url),
    );
    await run(importing, "import", "keys.jsonl", "--server", to.url);

    const { entries } = await target.list();
    expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toEqual(VALUES);
    const expiring = entries.filter(({ ttlMs }) => ttlMs !== undefined);
    expect(expiring).toMatchObject([{ key: "expiring" }]);
    expect(expiring[0]?.ttlMs).toBeWithin(HOUR_MS / 2, HOUR_MS + 2_000);
  },
  180_000,
);

test.each([...DIRECTIONS])(
  "the %s command imports named alarms and ids: the %s command finds that import's record, and restores no deleted actor",
  async (importing, other) => {
    const folder = await temporaryFolder();
    const { programs, run } = await commandsOf(folder);
    /** Runs a node with the subscriptions on the database in `data`, until `work` has ended. */
    const withNode = async <T>(
      version: Version,
      data: string,
      work: (service: AttachedClient, url: string) => Promise<T>,
    ) => {
      const { url, process } = await serve(data, ["--state-prefix", "subs/"], programs[version]);
      const options = { timeoutMs: 60_000, logger: silentLogger, actors: [Subscription] };
      const service = await attach(url, options);
      const result = await work(service, url).finally(() => service.close());
      process.child.kill("SIGTERM");
      await process.ended();
      return result;
    };
    const pay = (service: AttachedClient) =>
      service.actor(Subscription, "ann").with({ id: "event-1" }).pay(5);
    const alarmsOf = (service: AttachedClient) =>
      Array.fromAsync(service.scan("__timers/"), ({ key, value }) => [key, JSON.parse(value)]);

    const exported = await withNode(other, await temporaryFolder(), async (service, url) => {
      for (const id of ["ann", "bob"]) await service.actor(Subscription, id).start(HOUR_MS);
      await pay(service);
      await run(other, "export", "subs.jsonl", "--prefix", "subs/", "--server", url);
      return await alarmsOf(service);
    });
    expect(exported).toHaveLength(2);

    const target = await temporaryFolder();
    await withNode(importing, target, async (service, url) => {
      await run(importing, "import", "subs.jsonl", "--server", url);
      expect([await alarmsOf(service), await pay(service)]).toEqual([exported, 5]);
      await service.actor(Subscription, "bob").remove();
    });
    await withNode(other, target, async (service, url) => {
      await run(other, "import", "subs.jsonl", "--server", url);
      expect([await alarmsOf(service), await pay(service)]).toEqual([exported.slice(0, 1), 5]);
      expect(await Array.fromAsync(service.listActors(Subscription))).toEqual([
        { id: "ann", state: { paid: 5, fired: [] } },
      ]);
    });
  },
  180_000,
);

test("the last release restores no state that today's command has imported before its prefix was added", async () => {
  const { run } = await commandsOf(await temporaryFolder());
  const source = await serve(await temporaryFolder(), ["--state-prefix", "subs/"]);
  const target = await serve(await temporaryFolder(), ["--shards", "3"]);
  const atTarget = (version: Version, words: string) =>
    run(version, ...words.split(" "), "--server", target.url);
  await run("current", "put", "subs/ann", "{}", "--server", source.url);
  await run("current", "export", "subs.jsonl", "--server", source.url);
  for (const words of ["import subs.jsonl", "states add subs/ --trim-history", "purge subs/ann"])
    await atTarget("current", words);
  expect(await atTarget("released", "import subs.jsonl")).toBe("1 key: 1 kept\n");
}, 180_000);
