// Typed actors on real nodes: served by the library, and by an attached process.
import { describe, expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { attach, connect } from "../../src/client/node.ts";
import {
  type Actors,
  actor,
  type Cluster,
  Integer,
  method,
  Rejected,
  silentLogger,
  textOf,
} from "../../src/index.ts";
import { formatCursor } from "../../src/keys/read/cursor.ts";
import { RENEWS_SNAPSHOT } from "../../src/portable/keys/renews-snapshot.ts";
import { atEnd } from "../kit/at-end.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { failureOf } from "../kit/wait.ts";

const FLAGS = ["--attach", "--shards", "3", "--state-prefix", "shows/"];
const QUIET = { logger: silentLogger, timeoutMs: 60_000 };

const Unversioned = actor({
  prefix: "shows/",
  initial: { takings: 0, endedAt: 0 },
  methods: {
    sell: method([Integer], (show, _step, price) => {
      show.takings += price;
      if (price <= 0) throw new Rejected("too_low");
      return show.takings;
    }),
    endIn: method([Integer], (_show, step, ms) => {
      step.setAlarmAt(new Date(step.time.getTime() + ms));
      return step.time.getTime() + ms;
    }),
    remove: method((_show, step) => step.delete()),
  },
  onAlarm(show, step) {
    show.endedAt = step.time.getTime();
  },
});
const Show = actor({
  ...Unversioned,
  version: 2,
  migrate: ({ revenue }) => ({ takings: revenue }),
});

async function startLibrary(actors: Actors): Promise<Cluster> {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  return await start({
    ...STALL_PROOF,
    store,
    address: "127.0.0.1:0",
    tls: "none",
    logger: silentLogger,
    shards: 3,
    actors,
  });
}

/** Returns a client that only connects. */
async function startAttached(actors: Actors): Promise<Cluster> {
  const { url } = await serve(await testFolder(), FLAGS);
  const clients = [await attach(url, { ...QUIET, actors }), connect(url, QUIET)] as const;
  for (const client of clients) atEnd(() => client.close());
  return clients[1];
}

describe.each([
  ["the library", startLibrary],
  ["an attached process", startAttached],
])("in %s", (_, startWith) => {
  test("an actor takes calls, refuses wrong ones, migrates, fires its alarm at a time, and is watched", async () => {
    const cluster = await startWith([Show]);
    const show = cluster.actor(Show, "7");
    const watch = show.watch();
    const next = async () => (await watch.next()).value;
    expect([await show.state(), await next()]).toEqual([Show.initial, Show.initial]);

    await cluster.put(show.key, '{"revenue":500}');
    expect([(await show.state()).takings, (await next()).takings]).toEqual([500, 500]);
    expect(await show.with({ timeoutMs: 60_000 }).sell(1)).toBe(501);
    expect(textOf(await cluster.sendToOwner(show.key, '{"method":"sell","args":[2]}'))).toBe("503");
    expect([await next(), await next()]).toEqual(
      [501, 503].map((takings) => ({ takings, endedAt: 0 })),
    );

    const Later = actor({ ...Show, methods: { refund: method(() => {}) } });
    expect(await failureOf(show.sell(-1))).toMatchObject({
      code: "rejected",
      rejection: { code: "too_low" },
    });
    expect(await failureOf(show.sell("1" as never))).toMatchObject({ code: "invalid_argument" });
    expect(await failureOf(cluster.actor(Later, "7").refund())).toMatchObject({
      code: "no_handler",
    });
    expect(await failureOf(cluster.sendToOwner(show.key, "sell"))).toMatchObject({
      rejection: { code: "hedgerow.invalid_call" },
    });
    expect((await cluster.getEntry(show.key))?.value).toBe(
      '{"__hedgerow_version":2,"takings":503,"endedAt":0}',
    );

    const later = await show.endIn(3_600_000);
    expect(JSON.parse(`${(await cluster.getEntry(`__alarms/${show.key}`))?.value}`)).toEqual({
      at: later,
    });
    const deadline = await show.endIn(50);
    expect((await next()).endedAt).toBeGreaterThanOrEqual(deadline);
    await show.remove();
    expect(await next()).toEqual(Show.initial);
    const waiting = watch.next();
    await watch.return?.();
    expect((await waiting).done).toBe(true);

    const aborter = new AbortController();
    for await (const _ of show.watch({ signal: aborter.signal })) aborter.abort();

    await cluster.put(show.key, '{"__hedgerow_version":3}');
    const newer = { code: "no_handler", message: expect.stringContaining("has version 3") };
    expect(await failureOf(show.state())).toMatchObject(newer);
    expect(await failureOf(show.watch().next())).toMatchObject(newer);
    expect(await failureOf(show.sell(1))).toMatchObject(newer);
    await cluster.put(show.key, '{"__hedgerow_version":2,"takings":"many"}');
    expect(await failureOf(show.watch().next())).toMatchObject({ code: "handler_failed" });
  });

  test("a list has the stored actors in the order of their keys, migrated, and names one that does not fit", async () => {
    const cluster = await startWith([Show]);
    const listed = () => Array.fromAsync(cluster.listActors(Show));
    const [a, b, gone] = ["a", "b/1", "gone"].map((id) => cluster.actor(Show, id));
    expect([await listed(), await a?.findState()]).toEqual([[], undefined]);

    await b?.sell(2);
    await gone?.sell(1);
    await gone?.remove();
    for (const key of ["shows/a", "shows/", "showsa"]) await cluster.put(key, '{"revenue":500}');
    const migrated = { takings: 500, endedAt: 0 };
    expect(await listed()).toEqual([
      { id: "a", state: migrated },
      { id: "b/1", state: { takings: 2, endedAt: 0 } },
    ]);
    expect([await a?.findState(), await gone?.findState()]).toEqual([migrated, undefined]);

    await cluster.put("shows/c", '{"__hedgerow_version":2,"takings":"many"}');
    await cluster.actor(Show, "d").sell(1);
    const unfit = { code: "handler_failed", message: expect.stringContaining('"shows/c"') };
    const ids: string[] = [];
    const listing = Array.fromAsync(cluster.listActors(Show), ({ id }) => ids.push(id));
    expect([await failureOf(listing), ids]).toMatchObject([unfit, ["a", "b/1", "d"]]);
    expect(await failureOf(cluster.actor(Show, "c").findState())).toMatchObject(unfit);
  });
});

test("a page whose snapshot has expired continues after its key only on request", async () => {
  const prefix = "shows/";
  // This position is beyond the table's end.
  const cursor = { at: 2 ** 51, snapshot: { after: "shows/a", startedAt: 0 } };
  const page = { prefix, pageToken: formatCursor(cursor, prefix) };
  const renewing = { ...page, [RENEWS_SNAPSHOT]: true };
  await using client = connect((await serve(await testFolder(), FLAGS)).url, QUIET);
  for (const id of ["a", "b"]) await client.put(prefix + id, "{}");
  expect(await failureOf(client.list(page))).toMatchObject({ code: "expired" });
  expect((await client.list(renewing)).entries).toMatchObject([{ key: "shows/b" }]);
}, 600_000);

test("a token whose scope reads a prefix lists its actors over several pages, and no others", async () => {
  const folder = await testFolder();
  const [full, scoped] = ["full-0123456789abcdef", "shows-0123456789abcdef"];
  const file = join(folder, "tokens");
  await writeFile(file, `rw ${full}\nscope viewer ${scoped} ro:shows/*\n`, { mode: 0o600 });
  const { url } = await serve(folder, [...FLAGS, "--client-token-file", file]);
  await using writer = connect(url, { ...QUIET, token: full });
  await using viewer = connect(url, { ...QUIET, token: scoped });
  const ids = Array.from({ length: 1_100 }, (_, n) => `${n}`.padStart(4, "0"));
  for (let start = 0; start < ids.length; start += 100) {
    const keys = ids.slice(start, start + 100).map((id) => `shows/${id}`);
    await writer.transaction({ put: keys.map((key) => ({ key, value: "{}" })) });
  }
  expect(await Array.fromAsync(viewer.listActors(Unversioned), ({ id }) => id)).toEqual(ids);
  expect(await viewer.actor(Unversioned, "0007").findState()).toEqual(Unversioned.initial);
  const Foreign = actor({ ...Unversioned, prefix: "games/" });
  expect(await failureOf(viewer.listActors(Foreign).next())).toMatchObject({ code: "forbidden" });
});

test("a token with only the right to call calls actors, also with an id and from a shell, and does nothing else with them", async () => {
  const folder = await testFolder();
  const [full, token] = ["full-0123456789abcdef", "caller-0123456789abcdef"];
  const env = { HEDGEROW_CLIENT_TOKENS: `rw ${full},scope caller ${token} call:shows/*` };
  const { url } = await serve(folder, FLAGS, undefined, env);
  await using service = await attach(url, { ...QUIET, token: full, actors: [Unversioned] });
  await using caller = connect(url, { ...QUIET, token });
  const show = caller.actor(Unversioned, "7");
  const once = show.with({ id: "event" });
  expect([await show.sell(1), await once.sell(2), await once.sell(2)]).toEqual([1, 3, 3]);
  const send = ["send", '{"method":"sell","args":[4]}', "--key", show.key, "--server", url];
  expect(await cli(send, { HEDGEROW_TOKEN: token })).toMatchObject({ code: 0, stdout: "7\n" });
  const Foreign = actor({ ...Unversioned, prefix: "games/" });
  for (const refused of [
    () => show.state(),
    () => show.watch().next(),
    () => caller.listActors(Unversioned).next(),
    () => caller.put(show.key, "{}"),
    () => caller.purge(show.key),
    () => caller.actor(Foreign, "7").sell(1),
  ])
    expect(await failureOf(refused())).toMatchObject({ code: "forbidden" });
  expect(await service.actor(Unversioned, "7").state()).toMatchObject({ takings: 7 });
});
