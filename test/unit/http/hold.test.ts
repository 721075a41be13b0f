import { expect, test } from "bun:test";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { createClient } from "../../../src/client/client.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { whileHeld } from "../../../src/http/api/older-holds.ts";
import type * as api from "../../../src/api/index.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import type { LeaseRequest } from "../../../src/semaphore/permit-leases.ts";
import { atEnd } from "../../kit/at-end.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { fakeLock } from "../../kit/http/fake-lock.ts";
import { type FakeMethods, fakeNode } from "../../kit/http/fake-node.ts";
import { appFor, serveApp } from "../../kit/http/serve-node.ts";
import type { Semaphores } from "../../../src/semaphore/semaphores.ts";
import { loneApi, loneParts, loneHolds } from "../../kit/http/lone-api.ts";

/** A client of a listener for this node. Its holds use the clock `time`. */
function serving(replaced: FakeMethods, time: Clock = systemClock(), claims = loneParts(time)) {
  const node = fakeNode(replaced);
  const listener = serveApp(appFor(node, { api: loneApi(node, time, undefined, claims) }));
  atEnd(() => listener.stop());
  return { client: createClient({ addresses: listener.url, retries: 0 }), listener };
}

test("the first message grants the lock, others extend it, and the end of the stream releases it", async () => {
  const { lock, calls, state } = fakeLock(() => 60);
  const { client } = serving({ lock });
  const leave = new AbortController();
  const stream = client.holdLock({ name: "jobs", leaseMs: 5_000 }, { signal: leave.signal });
  const seen: [string, number][] = [];
  const reading = failureOf(
    (async () => {
      for await (const { token, lease } of stream) {
        seen.push([token, lease === undefined ? 0 : durationMs(lease)]);
      }
    })(),
  );
  await until("the grant and two more", () => seen.length >= 3);
  expect(seen[0]).toEqual(["1735787045123456", 60]);
  expect(calls).toEqual([
    ["lock", "jobs", 5_000],
    ["acquire", undefined],
  ]);
  expect(state.released).toBe(0);
  leave.abort();
  await reading;
  await until("the lock is released", () => state.released === 1);
});

test("a lost lock ends the stream with claim_lost, and only the end of its lease frees it", async () => {
  const { lock, lost, state } = fakeLock(() => 10_000);
  const { client } = serving({ lock });
  const messages = client.holdLock({ name: "jobs" })[Symbol.asyncIterator]();
  await messages.next();
  lost.abort(new HedgerowError("claim_lost", "lock is lost: not renewed in time"));
  expect(await failureOf(messages.next())).toMatchObject({
    code: "claim_lost",
    message: expect.stringContaining("not renewed in time"),
  });
  expect(state.released).toBe(0);
});

test("a named hold lasts while heartbeats arrive, and ends after the client must have noticed their end", async () => {
  const { lock, state } = fakeLock(() => 150);
  const time = new ManualClock();
  const { client } = serving({ lock }, time);
  const messages = client.holdLock({ name: "jobs", hold: "h-1" })[Symbol.asyncIterator]();
  await messages.next();
  const passes = async (ms: number) => {
    for (; ms > 0; ms -= 50) {
      await until("the hold waits", () => time.timers.size > 0);
      time.pass(50);
    }
  };
  for (let times = 0; times < 6; times++) {
    await passes(50);
    const { lease } = await client.keepHold({ hold: "h-1" });
    expect(lease && durationMs(lease)).toBe(150);
    await passes(50);
    expect((await messages.next()).done).toBe(false);
  }
  const ending = failureOf(messages.next());
  await passes(100);
  await until("the hold waits", () => time.timers.size > 0);
  expect(state.released).toBe(0); // a slow client may still use the lock
  await passes(100);
  expect(await ending).toMatchObject({
    code: "claim_lost",
    message: expect.stringContaining("its holder sent no heartbeat"),
  });
  await until("the lock is released", () => state.released === 1);
  expect(await failureOf(client.keepHold({ hold: "h-1" }))).toMatchObject({ code: "not_found" });
});

test("KeepHold reports the remaining time, and none while the client waits", async () => {
  const gate = Promise.withResolvers<void>();
  const { lock } = fakeLock(() => 7_000);
  const patient = (name: string): api.Lock => ({
    ...lock(name),
    acquire: async (call) => {
      await gate.promise;
      return await lock(name).acquire(call);
    },
  });
  const { client } = serving({ lock: patient });
  const messages = client.holdLock({ name: "jobs", hold: "h-1" })[Symbol.asyncIterator]();
  const first = messages.next();
  const kept = () => client.keepHold({ hold: "h-1" }).catch(() => null);
  await until("the client waits", async () => (await kept()) !== null);
  expect((await kept())?.lease).toBeUndefined();
  gate.resolve();
  await first;
  const lease = (await kept())?.lease;
  expect(lease && durationMs(lease)).toBe(7_000);
});

test("a second stream with the same hold name is rejected", async () => {
  const { lock } = fakeLock(() => 10_000);
  const { client } = serving({ lock });
  const messages = client.holdLock({ name: "jobs", hold: "h-1" })[Symbol.asyncIterator]();
  await messages.next();
  const second = client.holdLock({ name: "jobs", hold: "h-1" })[Symbol.asyncIterator]();
  expect(await failureOf(second.next())).toMatchObject({ code: "already_held" });
});

test("a stopping server ends the stream and releases the lock", async () => {
  const { lock, state } = fakeLock(() => 10_000);
  const { client, listener } = serving({ lock });
  const messages = client.holdLock({ name: "jobs" })[Symbol.asyncIterator]();
  await messages.next();
  const ended = failureOf(messages.next());
  await listener.stop();
  expect(await ended).toMatchObject({ code: "stopped" });
  expect(state.released).toBe(1);
});

test("wait: absent waits without a limit, a duration limits it, 0 tries once", async () => {
  const { lock, calls } = fakeLock(() => 10_000);
  const { client } = serving({ lock });
  for (const wait of [undefined, durationFromMs(2_500), durationFromMs(0)]) {
    const leave = new AbortController();
    const request = { name: "jobs", ...(wait !== undefined && { wait }) };
    const stream = client.holdLock(request, { signal: leave.signal });
    await stream[Symbol.asyncIterator]().next();
    leave.abort();
  }
  expect(calls.filter(([how]) => how !== "lock")).toEqual([
    ["acquire", undefined],
    ["acquire", 2_500],
    ["tryAcquire", undefined],
  ]);
});

test("a stream holds a permit until it ends, under the given owner or a new one", async () => {
  const asked: unknown[] = [];
  let held = 0;
  const acquire = async ({ owner = "", detached }: api.PermitOptions = {}) => {
    asked.push(detached);
    held++;
    const release = async () => void held--;
    const { signal } = new AbortController();
    const permit = { semaphore: "jobs", owner, signal, heldForMs: 9_000, release };
    return { ...permit, [Symbol.asyncDispose]: release };
  };
  const semaphore = (name: string, limit: number): api.Semaphore => {
    asked.push(name, limit);
    return { name, limit, acquire, tryAcquire: acquire };
  };
  const { client } = serving({ semaphore });
  const owners = new Set<string>();
  for (const given of ["me", "", ""]) {
    const request = { name: "jobs", limit: 2, owner: given };
    for await (const { owner, lease } of client.holdSemaphore(request)) {
      expect([held, lease && durationMs(lease)]).toEqual([1, 9_000]);
      owners.add(owner);
      break;
    }
    await until("the permit is released", () => held === 0);
  }
  const unnamed = expect.stringMatching(/^10\.0\.0\.1:8080\/./);
  expect([...owners]).toEqual(["me", unnamed, unnamed]);
  expect(asked.slice(0, 3)).toEqual(["jobs", 2, true]);
});

test("a client that disconnects while it waits for a permit leaves the queue", async () => {
  let waiting: AbortSignal | undefined;
  const acquire = ({ signal }: api.PermitOptions = {}) => {
    waiting = signal;
    return new Promise<never>((_, reject) => signal?.addEventListener("abort", reject));
  };
  const semaphore = (name: string, limit: number) => ({
    name,
    limit,
    acquire,
    tryAcquire: acquire,
  });
  const { client } = serving({ semaphore });
  const leave = new AbortController();
  const stream = client.holdSemaphore({ name: "jobs", limit: 1 }, { signal: leave.signal });
  const ended = failureOf(Array.fromAsync(stream));
  await until("the client waits", () => waiting !== undefined);
  leave.abort();
  await ended;
  await until("the wait is canceled", () => waiting?.aborted === true);
});

test("calls for leased permits reach the node, with their errors", async () => {
  const asked: LeaseRequest[] = [];
  const leases = {
    acquire: async (request: LeaseRequest) => {
      if (request.owner !== "a") throw new HedgerowError("taken", "semaphore full");
      asked.push(request);
      return 1_000;
    },
    release: async (_: string, owner: string) => owner === "a",
  };
  const clock = systemClock();
  const semaphores = { leases } as unknown as Semaphores;
  const { client } = serving({}, clock, { ...loneParts(clock), semaphores });
  const request = { name: "jobs", limit: 2, owner: "a" };
  const { owner, lease } = await client.acquireSemaphore({ ...request, wait: durationFromMs(500) });
  expect([owner, lease && durationMs(lease)]).toEqual(["a", 1_000]);
  await client.acquireSemaphore({ ...request, hold: "h", waited: durationFromMs(300) });
  const common = { semaphore: "jobs", limit: 2, owner: "a" };
  expect(asked).toEqual([
    { ...common, hold: "", waitMs: 500, waitedMs: 0 },
    { ...common, hold: "h", waitMs: undefined, waitedMs: 300 },
  ]);
  const other = client.acquireSemaphore({ ...request, owner: "b" });
  expect(await failureOf(other)).toMatchObject({ code: "taken", message: "semaphore full" });
  const unnamed = client.acquireSemaphore({ ...request, owner: "" });
  expect(await failureOf(unnamed)).toMatchObject({ code: "invalid_argument" });
  const release = async (of: string) => await client.releaseSemaphore({ name: "jobs", owner: of });
  expect((await release("a")).released).toBe(true);
  expect((await release("b")).released).toBe(false);
});

/** A clock that jumps to the next timer, and counts the timers. */
function jumpingClock() {
  let now = 0;
  let waits = 0;
  const clock: Clock = {
    bootId: "test",
    now: () => now,
    wallMicros: () => now * 1e3,
    schedule(ms, run) {
      waits++;
      const timer = setImmediate(() => {
        now += ms;
        run();
      });
      return { cancel: () => clearImmediate(timer) };
    },
  };
  return { clock, waits: () => waits };
}

/** Reports about a claim that is held for `heldForMs`, until `end` aborts. */
function reports(clock: Clock, end: AbortController, heldForMs: () => number) {
  const state = { releases: 0 };
  const claim = {
    signal: new AbortController().signal,
    get heldForMs() {
      return heldForMs();
    },
    release: async () => void state.releases++,
  };
  const holder = loneHolds(clock).listen("");
  const caller = { node: { running: true }, signal: end.signal, holder };
  return { state, messages: whileHeld(clock, claim, caller, (forMs: number) => forMs) };
}

test("a claim that was acquired at the last moment is reported at the normal rate after its renewal", async () => {
  const { clock, waits } = jumpingClock();
  const end = new AbortController();
  const { messages } = reports(clock, end, () => (clock.now() === 0 ? 3 : 9_000));
  const reported: number[] = [];
  for await (const ms of messages) {
    reported.push(ms);
    if (clock.now() >= 60_000) end.abort();
  }
  expect(reported.slice(0, 2)).toEqual([3, 9_000]);
  expect(reported.length).toBe(22);
  expect(waits()).toBeLessThan(30);
});

test("a claim is released at the end of its call, even if the caller reads no messages", async () => {
  const end = new AbortController();
  const { state, messages } = reports(jumpingClock().clock, end, () => 9_000);
  expect(await messages.next()).toEqual({ done: false, value: 9_000 });
  end.abort(); // the caller has not read the message yet
  expect(state.releases).toBe(1);
  expect((await messages.next()).done).toBe(true);
  expect(state.releases).toBe(1);
});
