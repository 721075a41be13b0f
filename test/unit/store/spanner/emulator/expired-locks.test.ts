import { expect, test } from "bun:test";
import {
  ExpiredLocks,
  type ExpiredLocksOptions,
} from "../../../../../src/claims/locks/expired-locks.ts";
import { systemClock } from "../../../../../src/runtime/system.ts";
import type { Fence } from "../../../../../src/store/ports.ts";
import { takeFence } from "../../../../contract/world.ts";
import { RecordingLogger } from "../../../../kit/rpc/nodes.ts";
import { ago, useBoth } from "../../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";

const LEASE_MS = 30_000;
const MINUTE_MS = 60_000;

describeWithEmulator("the leader's sweep of expired locks", () => {
  const { store, sql } = useBoth();

  async function takeLock(name: string, heartbeatAgeMs: number): Promise<Fence> {
    const fence = await takeFence(store(), name, { leaseMs: LEASE_MS });
    const values = { name, heartbeat: ago(heartbeatAgeMs) };
    await sql().execute("update locktable set heartbeat = @heartbeat where name = @name", values);
    return fence;
  }

  /** Sweeps until the first lock is freed, and returns the freed locks. */
  async function sweep(): Promise<Fence[]> {
    const freed: Fence[] = [];
    const end = new AbortController();
    const term = { token: 1 };
    const options = {
      store: store().lock,
      runtime: { clock: systemClock() },
      logger: new RecordingLogger(),
      directory: { newest: term },
      leadership: { heldLease: () => term },
      shutdown: end.signal,
      self: "leader:1",
      leaseMs: LEASE_MS,
      onFreed(expired: Fence) {
        freed.push(expired);
        end.abort();
      },
    };
    await new ExpiredLocks(options as unknown as ExpiredLocksOptions).sweepDuringTerm();
    return freed;
  }

  test("only a lock that expired 5 minutes ago is freed, never one of Go's hedge, and its token grows", async () => {
    const { lock } = store();
    const crashed = await takeLock("crashed", 10 * MINUTE_MS);
    const kept = [await takeLock("held", 0), await takeLock("slow", 4 * MINUTE_MS)];
    await sql().execute(
      "insert locktable (name, heartbeat, token, writer) values ('go', @at, @at, '10.0.0.7:8080')",
      { at: ago(10 * MINUTE_MS) },
    );
    const goRow = await lock.read("go");
    expect(await sweep()).toEqual([crashed]);

    const freed = await lock.read("crashed");
    expect(freed?.ageMs).toBe(Infinity);
    expect(freed?.token).toBeGreaterThan(crashed.token);
    expect(await lock.renew("crashed", crashed.token)).toBe("lost");
    for (const { name, token } of kept) expect(await lock.renew(name, token)).toBe("renewed");
    expect((await lock.read("go"))?.heartbeatId).toBe(goRow?.heartbeatId as string);

    await sql().execute("update locktable set heartbeat = @at where token is null", {
      at: ago(3 * LEASE_MS),
    });
    expect(await lock.remove(await lock.listReleased(null, 10))).toBe(1);
    expect(await sql().query("select name from locktable where name like 'crashed%'")).toEqual([]);
    expect((await takeFence(store(), "crashed")).token).toBeGreaterThan(freed?.token as number);
  });
});
