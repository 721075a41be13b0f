import { expect, test } from "bun:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  AcquirePermitRequestSchema,
  AwaitPermitsRequestSchema,
  ReleasePermitRequestSchema,
  RenewPermitsRequestSchema,
} from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import { LeaderDirectory } from "../../../src/leader/directory.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import type { Peers } from "../../../src/rpc/port.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import type { SemaphoreContext } from "../../../src/semaphore/context.ts";
import { SemaphoreTerm } from "../../../src/semaphore/leader/semaphore-term.ts";
import { SemaphoreServer } from "../../../src/semaphore/leader/semaphore-server.ts";
import { permitTiming } from "../../../src/semaphore/timing.ts";
import type { SemaphoreStore } from "../../../src/store/ports.ts";
import { expectCode } from "../../kit/errors.ts";
import { MemoryDatabase } from "../../kit/memory-store/database.ts";

const runtime = systemRuntime();

function contextOf(options: { leads?: boolean; log?: boolean } = {}): SemaphoreContext {
  const { leads = true, log = true } = options;
  const directory = new LeaderDirectory();
  directory.learn({ address: "10.0.0.9:8080", token: 9, released: false });
  const { semaphores, lock: locks } = new MemoryDatabase(runtime.clock).connect({ log });
  return {
    runtime,
    store: semaphores,
    locks,
    cluster: "c",
    logger: silentLogger,
    directory,
    leadership: { heldLease: () => (leads ? { token: 1, fence: null } : null), invalidate() {} },
    timing: permitTiming(2_000),
    self: "10.0.0.1:8080",
    peers: {} as Peers,
    routes: () => [],
    onLeaderUnreachable() {},
    shutdown: new AbortController().signal,
    incarnation: () => 1,
    incarnationsAt: () => [],
    syncMembers: async () => {},
  };
}

const serverOf = (options?: Parameters<typeof contextOf>[0]) =>
  new SemaphoreServer(contextOf(options));

const CLAIM = { semaphore: "s", owner: "o", grant: "g" };
const FINE = { claim: CLAIM, limit: 1, holder: "h:1", incarnation: 5n };

const requests = (server: SemaphoreServer) => ({
  acquire: (request: MessageInitShape<typeof AcquirePermitRequestSchema>) =>
    server.serveAcquire(create(AcquirePermitRequestSchema, request)),
  await: (request: MessageInitShape<typeof AwaitPermitsRequestSchema>) =>
    server.serveAwait(create(AwaitPermitsRequestSchema, request), {}),
  release: (request: MessageInitShape<typeof ReleasePermitRequestSchema>) =>
    server.serveRelease(create(ReleasePermitRequestSchema, request)),
  renew: (request: MessageInitShape<typeof RenewPermitsRequestSchema>) =>
    server.serveRenew(create(RenewPermitsRequestSchema, request)),
});

test("impossible requests are rejected", async () => {
  const { acquire, await: ask, release, renew } = requests(serverOf());
  const many = Array.from({ length: 1_001 }, () => CLAIM);
  const wrong = [
    acquire({}),
    acquire({ ...FINE, claim: { ...CLAIM, semaphore: "a b" } }),
    acquire({ ...FINE, claim: { ...CLAIM, semaphore: "" } }),
    acquire({ ...FINE, claim: { ...CLAIM, owner: "" } }),
    acquire({ ...FINE, claim: { ...CLAIM, grant: "" } }),
    acquire({ ...FINE, claim: { ...CLAIM, grant: "g".repeat(65) } }),
    acquire({ ...FINE, limit: 0 }),
    acquire({ ...FINE, holder: "" }),
    acquire({ ...FINE, incarnation: 0n }),
    acquire({ ...FINE, incarnation: 2n ** 60n }),
    ask({ holder: "h:1", incarnation: 0n }),
    ask({ holder: "", incarnation: 5n }),
    ask({ holder: "h:1", incarnation: 5n, grants: many.map(({ grant }) => grant) }),
    release({}),
    release({ claim: { ...CLAIM, owner: "\uD800" } }),
    renew({ claims: [CLAIM, {}] }),
    renew({ claims: many }),
  ];
  for (const call of wrong) await expectCode(call, "invalid_argument");
  await acquire(FINE);
});

test("a node that does not lead names the leader", async () => {
  const { acquire, await: ask, release, renew } = requests(serverOf({ leads: false }));
  for (const call of [
    acquire(FINE),
    ask({ holder: "h:1", incarnation: 5n, waitMs: 5 }),
    release({ claim: CLAIM }),
    renew({ claims: [CLAIM] }),
  ]) {
    expect((await expectCode(call, "not_leader")).leader?.address).toBe("10.0.0.9:8080");
  }
});

test("without a log table there are no semaphores", async () => {
  const server = serverOf({ log: false });
  server.onLeaseChange(true);
  await expectCode(requests(server).acquire(FINE), "not_supported");
});

test("the end of a term ends all waits", async () => {
  const server = serverOf();
  const { acquire, await: ask } = requests(server);
  await acquire(FINE);
  const waits = { ...FINE, claim: { ...CLAIM, owner: "p", grant: "h" }, wait: true };
  expect((await acquire(waits)).outcome).toBe(2);
  const waiting = ask({ holder: "h:1", incarnation: 5n, grants: ["h"], waitMs: 60_000 });
  server.onLeaseChange(false);
  // The next term begins without waiters.
  expect(await waiting).toMatchObject({ acquired: [] });
  expect(await ask({ holder: "h:1", incarnation: 5n, grants: ["h"] })).toMatchObject({
    unknown: ["h"],
  });
});

test("a request that is rejected because too many callers wait opens no semaphore", async () => {
  const context = contextOf();
  const term = new SemaphoreTerm(1, context.store as SemaphoreStore, context);
  const process = { holder: "h:1", incarnation: 5, detached: false };
  const allocator = { state: { find: () => null }, confirm: () => false, abandon() {} };
  for (let i = 0; i < 50_000; i++) {
    term.waiters.add({ ...process, owner: `${i}`, grant: `${i}` }, allocator);
  }
  const permit = { ...process, owner: "o", grant: "g" };
  const call = async () =>
    await term.allocator("s").apply({ permit, limit: 1, waits: true, since: 0 });
  await expectCode(call(), "overloaded");
  expect(term.size).toBe(0);
  term.end();
});
