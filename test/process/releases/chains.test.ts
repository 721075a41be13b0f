// A node or a worker of the last release knows no chains, wherever it is on a step's way.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, connect } from "../../../src/client/node.ts";
import { keyState, silentLogger, textOf } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { untilShardsShared } from "../shared-shards.ts";

const LONG = { timeoutMs: 600_000 };
const KEYS = 8;
/** With ids, more calls than a leader of the last release commits at once. */
const MANY_CALLS = 110;

test("in a mixed cluster each call of a busy actor runs once, and takes effect once", async () => {
  const folder = await temporaryFolder();
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const flags = ["--store", store, "--workers", "--shards", "31", "--state-prefix", "hits/"];
  const older = await serve(folder, flags, [await LAST_RELEASE.binary()]); // it leads
  const newer = await serve(folder, flags);
  await LAST_RELEASE.extract(folder, "clients/node");
  const released: { attach: typeof attach } = await import(
    join(folder, "clients/node/lib/client-node.js")
  );
  const client = connect(newer.url, LONG);
  atEnd(() => client.close());

  /** The signal of each run. The calls of a chain share one. */
  const runs: AbortSignal[] = [];
  const passedOn = new Set<string>();
  const handlers = {
    initial: { count: 0 },
    onMessage: (hits: { count: number }, _: Uint8Array, step: { signal: AbortSignal }) => {
      runs.push(step.signal);
      return String(++hits.count);
    },
  };
  const pure = {
    ...LONG,
    logger: silentLogger,
    keyStates: { "hits/": keyState({ ...handlers, pure: true }) },
  };
  /** Sends this method of a worker of the newer node through the older one. */
  const through = (method: string) => (input: string | URL | Request, init?: RequestInit) => {
    const url = String(input);
    if (!url.endsWith(`/${method}`)) return fetch(url, init);
    passedOn.add(method);
    return fetch(url.replace(newer.url, older.url), init);
  };
  const workers = {
    "an old worker": () =>
      released.attach(newer.url, { ...pure, keyStates: { "hits/": handlers } }),
    "an old home": () => attach(older.url, pure),
    "a new home": () => attach(newer.url, pure),
    "an old node that passes on the stream": () =>
      attach(newer.url, { ...pure, fetch: through("WatchAttachment") }),
    "an old node that passes on the results": () =>
      attach(newer.url, { ...pure, fetch: through("FinishDeliveries") }),
  };
  const withChains: string[] = [];
  for (const [name, start] of Object.entries(workers)) {
    await using _ = await start();
    await untilShardsShared(newer.url, 2);
    runs.length = 0;
    // Both nodes own some of the keys.
    for (const key of Array.from({ length: KEYS }, (_, i) => `hits/${name} ${i}`)) {
      const length = name === "a new home" ? MANY_CALLS : 8;
      const before = runs.length;
      const calls = Array.from({ length }, (_, i) => client.sendToOwner(key, "", { id: `${i}` }));
      const counts = (await Promise.all(calls)).map((reply) => Number(textOf(reply)));
      expect(
        counts.sort((a, b) => a - b),
        key,
      ).toEqual(Array.from({ length }, (_, i) => i + 1));
      expect(runs.length - before, key).toBe(length);
    }
    if (new Set(runs).size < runs.length) withChains.push(name);
  }
  expect(withChains).toEqual(Object.keys(workers).slice(2));
  expect(passedOn.size).toBe(2);
});
