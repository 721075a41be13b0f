// The suite of the interface `Cluster`. It imports only types, so it runs on every platform.
import type { Cluster } from "../../../src/api/cluster.ts";
import { aborted, fails, same, until } from "./assertions.ts";
import { UPDATE_CASES } from "./update-cases.ts";

export interface SuiteWorld {
  /** Two nodes or clients of one cluster, whose nodes have the handlers of `SuiteCluster`. */
  readonly a: Cluster;
  readonly b: Cluster;
  /** Opens another node or client, which the case disposes. */
  open(): Promise<Cluster>;
  /** A name that no other case uses. */
  readonly name: string;
}

const text = (data: Uint8Array) => new TextDecoder().decode(data);
const valuesOf = (entries: readonly { value: string }[]) => entries.map(({ value }) => value);
const keysOf = (entries: readonly { key: string }[]) => entries.map(({ key }) => key);
/** A wait that could not even begin in its time, as on a busy machine, is `overloaded`. */
const LATE = "timeout overloaded";
const NEW_YEAR = "0 0 1 1 *";

async function allOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export const CASES: Record<string, (world: SuiteWorld) => Promise<void>> = {
  async "a put is read back with its version and time, and a history in pages"({ a, b, name }) {
    same(await b.get(name), []);
    await a.put(name, "eins");
    const { id, version, timestamp } = await a.put(name, "zwei ü", { id: "mine" });
    const [entry] = await b.get(name);
    same(entry, { key: name, id, value: "zwei ü", leader: entry?.leader, timestamp, version });
    same([id, Math.abs(timestamp / 1e3 - Date.now()) < 60_000], ["mine", true]);
    same(valuesOf(await b.get(name, { limit: -1 })), ["zwei ü", "eins"]);
    const page = await b.getPage(name, { limit: 5 });
    same([valuesOf(page.entries), page.nextPageToken], [["zwei ü", "eins"], null]);
  },

  async "getEntry reads one entry, and scan, scanKeys and history read all pages"({ a, b, name }) {
    const [x, y, z] = [`${name}/x`, `${name}/y`, `${name}/z`];
    const halfPage = "v".repeat(600_000);
    for (const key of [x, y, z, z]) await a.put(key, halfPage);
    await a.delete(z);
    same((await b.getEntry(x))?.key, x);
    same(
      [(await b.getEntry(z)) === undefined, (await b.getEntry(name)) === undefined],
      [true, true],
    );
    same((await b.list({ prefix: name })).entries.length, 1);
    same(keysOf(await allOf(b.scan(name))), [x, y]);
    same(await allOf(b.scanKeys(name)), [x, y]);
    const versions = await allOf(b.history(z));
    same(
      versions.map(({ deleted, value }) => deleted ?? value.length),
      [true, 600_000, 600_000],
    );
    await fails(() => allOf(b.scan(name, { signal: AbortSignal.abort() })), "canceled");
    await a.purge({ prefix: name, partial: true });
  },

  async "a stale condition is a conflict with the current version"({ a, name }) {
    const { version } = await a.put(name, "1", { ifVersion: "" });
    const error = await fails(() => a.put(name, "2", { ifVersion: "" }), "conflict");
    same(error.current, version);
    await fails(() => a.put(name, "2", { ifVersion: "", ttl: "1h" }), "conflict");
    await fails(() => a.delete(name, { ifVersion: "other" }), "conflict");
    same((await a.put(name, "3", { ifVersion: version, noAppend: true })).id, "-");
  },

  ...UPDATE_CASES,

  async "a transaction writes all or nothing"({ a, b, name }) {
    const [x, y] = [`${name}/x`, `${name}/y`];
    const { version } = await a.put(x, "1");
    const changes = { put: [{ key: y, value: "2" }], delete: [x] };
    const stale = { if: [{ key: x, version: "old" }], ...changes };
    same((await fails(() => a.transaction(stale), "conflict")).key, x);
    same(keysOf((await b.list({ prefix: name })).entries), [x]);
    await a.transaction({ if: [{ key: x, version }], ...changes });
    const { keys, nextPageToken } = await b.keys({ prefix: name });
    same([keysOf(keys), nextPageToken], [[y], null]);
  },

  async "a delete keeps the history, and a purge of a prefix hides it"({ a, name }) {
    for (const key of ["x", "y"]) await a.put(`${name}/${key}`, "v");
    await a.delete(`${name}/x`);
    const history = () => a.get(`${name}/x`, { limit: -1 });
    same(
      (await history()).map(({ deleted }) => deleted ?? false),
      [true, false],
    );
    same(await a.delete({ prefix: `${name}/` }), 1);
    same(await a.purge({ prefix: `${name}/` }), 2);
    same(valuesOf(await history()).includes("v"), false);
  },

  async "a key with a ttl expires"({ a, name }) {
    await a.put(`${name}/long`, "v", { ttl: "1h" });
    same((await a.get(`${name}/long`))[0]?.ttlMs, 3_600_000);
    await a.put(name, "v", { ttl: 1_000 });
    await until("the expiry", async () => (await a.get(name)).length === 0);
  },

  async "a watch of a key yields each version, and ends when its signal aborts"({ a, b, name }) {
    await a.put(name, "1");
    const end = new AbortController();
    const seen: string[] = [];
    for await (const { value } of b.watch(name, { fromId: "", signal: end.signal })) {
      if (seen.push(value) === 1) await a.put(name, "2");
      else end.abort();
    }
    same(seen, ["1", "2"]);
  },

  async "a conflict's current version of a noAppend key does not match a later value"({
    a,
    b,
    name,
  }) {
    await a.put(name, "1", { noAppend: true });
    for (const ifVersion of ["", "outdated"]) {
      const { current } = await b.put(name, "lost", { ifVersion }).catch((error) => error);
      same(current, (await a.getEntry(name))?.version);
      await a.put(name, "2", { noAppend: true });
      const late = await b.put(name, "lost", { ifVersion: current }).catch((error) => error);
      same(late.code, "conflict");
    }
  },

  async "with initial, a watch yields the current value and then each version"({ a, b, name }) {
    await a.put(name, "old");
    for (const noAppend of [false, true]) {
      await a.put(name, "current", { noAppend });
      const watch = b.watch(name, { initial: true });
      const next = async () => (await watch.next()).value.value;
      same(await next(), "current");
      for (const value of ["1", "2"]) await a.put(name, value);
      same([await next(), await next()], ["1", "2"]);
      await watch.return?.();
    }
  },

  async "with initial, a watch of an absent or deleted key begins with its next value"({
    a,
    b,
    name,
  }) {
    for (const value of ["after nothing", "after a deletion"]) {
      const watch = b.watch(name, { initial: true });
      const first = watch.next();
      await b.get(name); // the watch reads meanwhile
      await a.put(name, value);
      same((await first).value.value, value);
      await watch.return?.();
      await a.delete(name);
    }
  },

  async "a watch that is iterated only after its client's writes yields each of them"({ a, name }) {
    const key = `${name}/k`;
    await a.put(key, "0");
    const plain = a.watch(key);
    const initial = a.watch(key, { initial: true });
    const batches = a.watch({ prefix: `${name}/` });
    await a.put(key, "1");
    await a.transaction({ put: [{ key, value: "2" }] });
    await a.delete(key);
    async function* entries() {
      for await (const batch of batches) yield* batch.entries;
    }
    const valuesOf = async (versions: AsyncIterable<{ readonly value: string }>) => {
      const values: string[] = [];
      for await (const { value } of versions) {
        if (value === "end") break;
        values.push(value);
      }
      return values;
    };
    const all = Promise.all([plain, initial, entries()].map(valuesOf));
    await a.put(key, "end");
    same(await all, [
      ["1", "2", ""],
      ["0", "1", "2", ""],
      ["0", "1", "2", ""],
    ]);
  },

  async "after onChange has thrown, its changes come again with the newer ones"({ a, name }) {
    const [x, y, brief] = [`${name}/x`, `${name}/y`, `${name}/z`];
    await a.put(x, "0");
    let failures = 0;
    let handled: (string | null)[][] = [];
    const mirror = await a.mirror(name, {
      onChange(changes) {
        if (!changes.some(({ key }) => key === y)) throw new Error(`failure ${++failures}`);
        handled = changes.map(({ key, previous, entry }) => [
          key,
          previous?.value ?? null,
          entry?.value ?? null,
        ]);
      },
    });
    await a.transaction({ put: [x, brief].map((key) => ({ key, value: "1" })) });
    await until("the changes come again", () => failures >= 2);
    await a.transaction({ put: [x, y].map((key) => ({ key, value: "2" })), delete: [brief] });
    await until("a call succeeds", () => handled.length > 0);
    await mirror.close();
    // A failed call may have handled the brief key, so its deletion comes too.
    same(handled.sort(), [
      [x, "0", "2"],
      [y, null, "2"],
      [brief, "1", null],
    ]);
  },

  async "a watch of a prefix continues at the cursor of a list"({ a, b, name }) {
    await a.put(`${name}/old`, "v");
    const { cursor } = await a.list({ prefix: name });
    await a.put(`${name}/new`, "v");
    for await (const { entries } of b.watch({ prefix: name, cursor })) {
      if (entries.length > 0) return same(keysOf(entries), [`${name}/new`]);
    }
    throw new Error("the watch has ended");
  },

  async "a mirror has the keys, and changes by whole transactions"({ a, b, name }) {
    const [x, y] = [`${name}/x`, `${name}/y`];
    await a.put(x, "1");
    const updates: string[][] = [];
    const onChange = (changes: readonly { key: string }[]) => updates.push(keysOf(changes).sort());
    const mirror = await b.mirror(name, { onChange });
    same([mirror.synced, mirror.get(x)?.value], [true, "1"]);
    await a.transaction({ put: [{ key: y, value: "2" }], delete: [x] });
    await until("the change", () => updates.length > 0);
    await mirror.close();
    same([updates, [...mirror.keys()]], [[[x, y]], [y]]);
  },

  async "a subscriber gets the messages of concurrent calls in their order"({ a, name }) {
    const messages = await a.subscribe(name);
    await Promise.all(["1", "2", "3"].map((data) => a.publish(name, data)));
    const seen: string[] = [];
    // A stalled member causes a gap, but the messages of the subscriber's own node still arrive.
    for await (const { gap, data } of messages) if (!gap && seen.push(text(data)) === 3) break;
    same(seen, ["1", "2", "3"]);
    await fails(() => a.publish(name, new Uint8Array(256 * 1024 + 1)), "too_large");
  },

  async "messages reach the leader, the owner of a key and the chosen members"({ a, name }) {
    same(text(await a.send("hi")), "leader: hi");
    same(text(await a.sendToOwner(name, new TextEncoder().encode("hi"))), "owner: hi");
    const leader = (await a.put(name, "v").then(() => a.get(name)))[0]?.leader ?? "";
    const member = (await a.listMembers()).find(({ address }) => address === leader);
    same(
      [member?.state, member?.suspect, typeof member?.incarnation],
      ["participant", false, "number"],
    );
    const replies = await a.broadcast("hi", { onlySendTo: [leader] });
    same(
      replies.map((reply) => [reply.node, "data" in reply && text(reply.data)]),
      [[leader, "member: hi"]],
    );
    same(await a.broadcast("hi", { onlySendTo: [] }), []);
  },

  async "a held lock refuses others, and its next holder fences it"({ a, b, name }) {
    const first = await a.lock(name).acquire();
    same([first.name, first.heldForMs > 0, first.signal.aborted], [name, true, false]);
    await fails(() => b.lock(name).tryAcquire(), "taken");
    await fails(() => b.lock(name).acquire({ timeoutMs: 0 }), "taken");
    await fails(() => b.lock(name).acquire({ timeoutMs: 200 }), LATE);
    await fails(() => b.lock(name).acquire({ signal: AbortSignal.timeout(100) }), "canceled");
    const waiting = b.lock(name).acquire();
    await first.release();
    const second = await waiting;
    same([first.heldForMs, first.signal.aborted, second.token > first.token], [0, false, true]);
    await fails(() => a.put(name, "late", { fence: first }), "fenced");
    await b.put(name, "v", { fence: second });
    await second[Symbol.asyncDispose]();
  },

  async "withLock runs one work at a time, and releases the lock after an error"({ a, b, name }) {
    const thrown = new Error("mine");
    same((await a.withLock(name, () => Promise.reject(thrown)).catch((e) => e)) === thrown, true);
    const count = (cluster: Cluster) =>
      cluster.withLock(name, async (fence) => {
        const next = Number((await cluster.get(name))[0]?.value ?? 0) + 1;
        await cluster.put(name, `${next}`, { fence });
        return next;
      });
    same((await Promise.all([a, b, a, b, a, b].map(count))).sort(), [1, 2, 3, 4, 5, 6]);
  },

  async "whileLocked runs in one process, and in the next when the first task has ended"(world) {
    const { a, b, name } = world;
    const events: string[] = [];
    const run = (cluster: Cluster, who: string) =>
      cluster.whileLocked(name, async (held) => {
        events.push(`${who} begins`);
        await aborted(held.signal);
        await cluster.put(name, who, { fence: held });
        events.push(`${who} ends`);
      });
    const endA = run(a, "a");
    await until("the first task", () => events.length > 0);
    const endB = run(b, "b");
    await fails(() => b.lock(name).tryAcquire(), "taken");
    endA();
    await until("the second task", () => events.length > 2);
    same(events, ["a begins", "a ends", "b begins"]);
    endB();
    await a.withLock(name, () => {});
  },

  async "a task of whileLocked that throws runs again, and one that returns keeps the lock"(world) {
    const { a, b, name } = world;
    const tokens: string[] = [];
    const end = a.whileLocked(name, ({ token }) => {
      if (tokens.push(token) === 1) throw new Error("the first run fails");
    });
    await until("the second run", () => tokens.length > 1);
    await fails(() => b.lock(name).tryAcquire(), "taken");
    same(tokens, [tokens[0], tokens[0]]);
    end();
  },

  async "a semaphore grants its limit, and one permit to each owner"({ a, b, name }) {
    const first = await a.semaphore(name, 2).acquire();
    await fails(() => a.semaphore(name, 2).acquire(), "already_held");
    const second = await b.semaphore(name, 2).tryAcquire({ owner: "second" });
    same([second.semaphore, second.owner], [name, "second"]);
    await fails(() => b.semaphore(name, 2).tryAcquire({ owner: "third" }), "taken");
    await fails(() => b.semaphore(name, 2).acquire({ owner: "late", timeoutMs: 200 }), LATE);
    const waiting = b.semaphore(name, 2).acquire({ owner: "fourth" });
    await first.release();
    await Promise.all([(await waiting).release(), second.release()]);
  },

  async "withPermit admits as many callers of one process as the limit, and releases after an error"({
    a,
    name,
  }) {
    const semaphore = a.semaphore(name, 2);
    const thrown = new Error("mine");
    same(
      (await semaphore.withPermit(() => Promise.reject(thrown)).catch((e) => e)) === thrown,
      true,
    );
    const end = new AbortController();
    const owners = new Set<string>();
    const working = [1, 2].map((result) =>
      semaphore.withPermit(async ({ owner }) => {
        owners.add(owner);
        await aborted(end.signal);
        return result;
      }),
    );
    await until("two permits", () => owners.size === 2);
    await fails(() => semaphore.withPermit(() => {}, { timeoutMs: 0 }), "taken");
    const third = semaphore.withPermit(({ owner }) => owner, { owner: "named" });
    end.abort();
    same(await Promise.all([...working, third]), [1, 2, "named"]);
  },

  async "a schedule's job runs by hand with a fence, and its history has each outcome"(world) {
    const { a, b, name } = world;
    let calls = 0;
    const options = { timeZone: "Europe/Berlin" };
    const job: Parameters<Cluster["schedule"]>[2] = async (run) => {
      if (++calls === 2) throw new Error("no paper");
      await a.put(name, `${run.attempt} ${run.time instanceof Date}`, { fence: run });
    };
    const end = a.schedule(name, NEW_YEAR, job, options);
    for (let i = 0; i < 2; i++) {
      await until("a run", () => a.runSchedule(name).catch(({ code }) => same(code, "taken")));
      await until("its end", async () => (await b.runs(name))[0]?.ended instanceof Date);
    }
    const listed = (await b.schedules()).find((each) => each.name === name);
    same([listed?.cron, listed?.timeZone], [NEW_YEAR, "Europe/Berlin"]);
    same(
      listed?.runs.map(({ outcome, error, manual }) => [outcome, error, manual]),
      [
        ["failed", "no paper", true],
        ["ok", null, true],
      ],
    );
    same(valuesOf(await b.get(name)), ["1 true"]);
    end();
    await until("the deletion", () =>
      b.deleteSchedule(name).then(
        () => true,
        ({ code }) => same(code, "taken"),
      ),
    );
    await fails(() => b.runs(name), "not_found");
  },

  async "a schedule is listed as paused until it is resumed"({ a, b, name }) {
    await fails(() => b.pauseSchedule(name), "not_found");
    const end = a.schedule(name, NEW_YEAR, () => {});
    const { pausedAt, next } = await a.pauseSchedule(name);
    same([pausedAt instanceof Date, next], [true, null]);
    const listed = (await b.schedules()).find((each) => each.name === name);
    same(listed?.pausedAt?.getTime(), pausedAt?.getTime());
    const resumed = await b.resumeSchedule(name);
    same([resumed.pausedAt, resumed.next instanceof Date], [null, true]);
    end();
  },

  async "a job that outlasts its timeout is aborted, and recorded as timed out"({ a, name }) {
    const end = a.schedule(name, NEW_YEAR, ({ signal }) => aborted(signal), { timeoutMs: 100 });
    await a.runSchedule(name);
    await until("its end", async () => (await a.runs(name))[0]?.outcome);
    const [run] = await a.runs(name);
    same([run?.outcome, run?.error], ["timed_out", "not done within 100 ms"]);
    end();
  },

  async "disposing ends tasks, jobs, waits and watches, and frees locks, permits and ephemeral keys"(
    world,
  ) {
    const { b, name } = world;
    const own = await world.open();
    const other = await b.lock(`${name}/other`).acquire();
    const held = await own.lock(name, { leaseMs: 60_000 }).acquire();
    const permit = await own.semaphore(name, 1).acquire();
    await own.put(name, "here", { ephemeral: true });
    same((await b.get(name))[0]?.ephemeral, true);
    let begun = 0;
    const work =
      (key: string) => async (fence: { name: string; token: string; signal: AbortSignal }) => {
        begun++;
        await aborted(fence.signal);
        await own.put(`${name}/${key}`, "last words", { fence });
      };
    own.whileLocked(`${name}/task`, work("task"));
    own.schedule(name, NEW_YEAR, work("job"));
    await own.runSchedule(name);
    const watch = own.watch(`${name}/task`, { fromId: "" });
    const ended = Promise.all([
      fails(() => own.lock(`${name}/other`).acquire(), "stopped"),
      fails(async () => {
        for await (const _ of watch);
      }, "stopped"),
    ]);
    await until("the task and the job", () => begun === 2);
    await own[Symbol.asyncDispose]();
    await ended;
    same([held.signal.reason.code, permit.signal.reason.code], ["claim_lost", "claim_lost"]);
    await fails(() => own.get(name), "stopped");
    await fails(() => own.whileLocked(name, () => {}), "stopped");
    same(keysOf((await b.list({ prefix: `${name}/` })).entries), [`${name}/job`, `${name}/task`]);
    same((await b.runs(name))[0]?.outcome, "interrupted");
    await (await b.lock(name, { leaseMs: 60_000 }).tryAcquire()).release();
    await (await b.semaphore(name, 1).acquire({ timeoutMs: 50_000 })).release();
    await until("the end of the ephemeral key", async () => (await b.get(name)).length === 0);
    await other.release();
  },

  async "a wrong argument fails with the fix, and writes nothing"({ a, name }) {
    // biome-ignore lint/suspicious/noExplicitAny: this caller uses no types.
    const untyped: any = a;
    const job = () => {};
    const wrong: [string, () => unknown][] = [
      ['no option "ifVerison"', () => untyped.put(name, "v", { ifVerison: "" })],
      ["value is an object: give a string", () => untyped.put(name, { a: 1 })],
      ["well-formed", () => a.put(name, "\ud800")],
      ["id is not valid", () => a.put(name, "v", { id: "" })],
      ["ttl", () => a.put(name, "v", { ttl: "soon" })],
      ["exclude each other", () => a.put(name, "v", { ttl: "5s", ephemeral: true })],
      ['no option "puts"', () => untyped.transaction({ puts: [{ key: name, value: "v" }] })],
      ["prefix", () => a.delete({ prefix: "" })],
      ["options are a string", () => untyped.list(name)],
      ["limit", () => a.keys({ limit: 0 })],
      ["key is a number", () => untyped.watch(7)],
      ["exclude each other", () => a.watch(name, { initial: true, fromId: "" })],
      ["remove initial", () => untyped.watch({ prefix: name, initial: true })],
      ["data is a number", () => untyped.send(7)],
      ["the lease is 5 ms", () => a.lock(name, { leaseMs: 5 })],
      ["lock name is empty", () => a.whileLocked("", job)],
      ["work is undefined", () => untyped.withLock(name)],
      ["withPermit: work is undefined", () => untyped.semaphore(name, 1).withPermit()],
      ['getEntry: no option "limit"', () => untyped.getEntry(name, { limit: -1 })],
      ["scan: prefix is an object", () => untyped.scan({ prefix: name })],
      ["scanKeys: prefix is undefined", () => untyped.scanKeys()],
      ['history: no option "pageToken"', () => untyped.history(name, { pageToken: "" })],
      ["whitespace", () => a.semaphore("two words", 1)],
      ["give five fields", () => a.schedule(name, "daily", job)],
      ["is not a cron expression", () => a.schedule(name, "61 * * * *", job)],
      ["give an IANA name", () => a.schedule(name, NEW_YEAR, job, { timeZone: "Berlin" })],
      ["attempts is 0", () => a.schedule(name, NEW_YEAR, job, { attempts: 0 })],
    ];
    for (const [fix, call] of wrong) await fails(call, "invalid_argument", fix);
    await fails(() => a.put(name, "x".repeat(2 ** 21 + 1)), "too_large");
    await fails(() => a.get(name, { signal: AbortSignal.abort() }), "canceled");
    same(await a.get(name), []);
  },
};
