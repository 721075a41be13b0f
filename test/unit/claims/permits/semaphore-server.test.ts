import { expect, test } from "bun:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  AcquirePermitRequestSchema,
  AcquirePermitResponse_Outcome as Outcome,
  AwaitPermitsRequestSchema,
  ReleasePermitRequestSchema,
  RenewPermitsRequestSchema,
} from "../../../../src/gen/hedgerow/v1/claims_pb.ts";
import { LeaderDirectory } from "../../../../src/leader/directory.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import type { Peers } from "../../../../src/rpc/port.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import type { SemaphoreContext } from "../../../../src/claims/permits/context.ts";
import { SemaphoreTerm } from "../../../../src/claims/permits/leader/semaphore-term.ts";
import { SemaphoreServer } from "../../../../src/claims/permits/leader/semaphore-server.ts";
import { permitTiming } from "../../../../src/claims/permits/timing.ts";
import type { SemaphoreStore } from "../../../../src/store/ports.ts";
import { expectCode } from "../../../kit/errors.ts";
import { MemoryDatabase } from "../../../kit/memory-store/database.ts";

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

type Call = (server: ReturnType<typeof requests>) => Promise<unknown>;

const TOO_MANY = Array.from({ length: 1_001 }, () => CLAIM);
const withClaim = (claim: Partial<typeof CLAIM>) => ({ ...FINE, claim: { ...CLAIM, ...claim } });
const POLL = { holder: "h:1", incarnation: 5n };

const MALFORMED: Readonly<Record<string, Call>> = {
  "an empty acquisition": (server) => server.acquire({}),
  "a semaphore's name with a space": (server) => server.acquire(withClaim({ semaphore: "a b" })),
  "an empty semaphore's name": (server) => server.acquire(withClaim({ semaphore: "" })),
  "an empty owner": (server) => server.acquire(withClaim({ owner: "" })),
  "an empty grant": (server) => server.acquire(withClaim({ grant: "" })),
  "a grant of 65 bytes": (server) => server.acquire(withClaim({ grant: "g".repeat(65) })),
  "the limit 0": (server) => server.acquire({ ...FINE, limit: 0 }),
  "an acquisition without a holder": (server) => server.acquire({ ...FINE, holder: "" }),
  "an acquisition without an incarnation": (server) => server.acquire({ ...FINE, incarnation: 0n }),
  "an incarnation beyond 53 bits": (server) => server.acquire({ ...FINE, incarnation: 2n ** 60n }),
  "a poll without an incarnation": (server) => server.await({ ...POLL, incarnation: 0n }),
  "a poll without a holder": (server) => server.await({ ...POLL, holder: "" }),
  "a poll of 1,001 grants": (server) =>
    server.await({ ...POLL, grants: TOO_MANY.map(({ grant }) => grant) }),
  "a release without a claim": (server) => server.release({}),
  "an owner with half a surrogate pair": (server) =>
    server.release({ claim: { ...CLAIM, owner: "\uD800" } }),
  "a renewal with an empty claim": (server) => server.renew({ claims: [CLAIM, {}] }),
  "a renewal of 1,001 claims": (server) => server.renew({ claims: TOO_MANY }),
};

test.each(Object.entries(MALFORMED))("%s is rejected, and takes no permit", async (_, call) => {
  const server = requests(serverOf());
  await expectCode(call(server), "invalid_argument");
  expect((await server.acquire(FINE)).outcome).toBe(Outcome.ACQUIRED);
});

const VALID: Readonly<Record<string, Call>> = {
  "an acquisition": (server) => server.acquire(FINE),
  "a poll": (server) => server.await({ ...POLL, waitMs: 5 }),
  "a release": (server) => server.release({ claim: CLAIM }),
  "a renewal": (server) => server.renew({ claims: [CLAIM] }),
};

test.each(Object.entries(VALID))("a follower names the leader for %s", async (_, call) => {
  const error = await expectCode(call(requests(serverOf({ leads: false }))), "not_leader");
  expect(error.leader?.address).toBe("10.0.0.9:8080");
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
  expect((await acquire(waits)).outcome).toBe(Outcome.WAITING);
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
