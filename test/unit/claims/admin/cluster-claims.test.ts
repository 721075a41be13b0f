import { expect, test } from "bun:test";
import {
  ClusterClaims,
  type ClusterClaimsOptions,
} from "../../../../src/claims/admin/cluster-claims.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import type { ListedLock } from "../../../../src/store/ports.ts";
import { expectCode } from "../../../kit/errors.ts";

const ROW = { token: 7, writer: "b:1", heartbeatId: "1", ageMs: null, leaseMs: 2_000 };
const signal = undefined;

/** The claim list of a leader whose store lists these locks. */
function claimList(
  listHeld: (limit: number) => Promise<ListedLock[]>,
  clock = systemRuntime().clock,
): ClusterClaims {
  const queue = { callers: 3, first: () => [] };
  return new ClusterClaims({
    runtime: { clock },
    store: { listHeld, read: async () => ROW },
    lease: { heldLease: () => ({}), heldForMs: 1_000 },
    queues: { queues: new Map([["wanted", queue]]) },
    semaphoreServer: { semaphores: new Map() },
    leader: () => "a:1",
    self: "a:1",
  } as unknown as ClusterClaimsOptions);
}

test("a caller with a short deadline does not fail the other callers that share its read", async () => {
  const read = Promise.withResolvers<ListedLock[]>();
  let reads = 0;
  const list = claimList(() => {
    reads++;
    return read.promise;
  });
  const short = list.list("", { timeoutMs: 1, signal });
  const long = list.list("", { timeoutMs: 10_000, signal });
  await expectCode(short, "timeout");
  read.resolve([{ name: "job", row: ROW }]);
  expect((await long).locks).toHaveLength(2);
  expect(reads).toBe(1);
});

test("after a failed read the store is asked again a second later", async () => {
  let [now, reads] = [0, 0];
  const fail = () => {
    reads++;
    return Promise.reject(new Error("no store"));
  };
  const list = claimList(fail, { ...systemRuntime().clock, now: () => now });
  for (const at of [0, 1, 999, 1_000]) {
    now = at;
    await expect(list.list("", { timeoutMs: 1_000, signal })).rejects.toThrow("no store");
  }
  expect(reads).toBe(2);
});

test("with more locks than a read lists, the list still names the holders of locks with waiters", async () => {
  const list = claimList(async (limit) =>
    Array.from({ length: limit }, (_, n) => ({ name: `job ${n}`, row: ROW })),
  );
  const { locks, leftOut } = await list.list("", { timeoutMs: 1_000, signal });
  expect(locks?.[0]).toMatchObject({ name: "wanted", holders: [{ node: "b:1" }], waiting: 3 });
  expect([locks?.length, leftOut]).toEqual([100, 901]);
});
