import { expect } from "bun:test";
import { leaseTiming } from "../../../../../src/lease/timing.ts";
import { until } from "../../../../kit/wait.ts";
import {
  Inconclusive,
  realTimeTests,
  Stopwatch,
  unlessStalled,
} from "../../../../kit/real-time.ts";
import { faultyWorld, lockRow, startContender } from "../../../../kit/spanner/lease-kit.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";

const LEASE_MS = 1_000;
/** The proxy finds the takeover by this text. */
const WRITER = "10.0.0.1:8080";
const timing = leaseTiming(LEASE_MS);

const testInRealTime = realTimeTests(60_000);

describeWithEmulator("a lease on Spanner", () => {
  testInRealTime(
    "after the lost response to a takeover a node does not lead until it has a new token",
    async () => {
      await using world = await faultyWorld();
      const { path, sql, proxy } = world;
      const { host } = proxy;
      const reply = proxy.loseReplyTo(WRITER);
      await using leader = await startContender({ path, host, writer: WRITER, leaseMs: LEASE_MS });
      await reply.passed;
      const stopwatch = new Stopwatch();
      await until("the takeover is committed", () => lockRow(sql));
      const { writer, token: unknown = 0 } = (await lockRow(sql)) ?? {};
      expect(writer).toBe(WRITER);
      proxy.silence();
      const isReadLate = stopwatch.read().ms >= LEASE_MS / 2;
      await until("it leads", () => leader.lease.heldLease());
      const [token = 0] = leader.tokens;
      if (isReadLate && token === unknown)
        throw new Inconclusive("the row may have had the next token already");
      expect((token - unknown) / 1_000).toBeGreaterThanOrEqual(timing.takeoverAgeMs);
      expect(leader.failures[0]).toStartWith("contend ");
      unlessStalled(stopwatch.read(), LEASE_MS / 2, () => expect(leader.tokens.length).toBe(1));
    },
  );

  testInRealTime(
    "with round trips of 520 ms a leader keeps a lease of 5 s with one token",
    async () => {
      await using world = await faultyWorld();
      const { path, proxy } = world;
      const { host } = proxy;
      await using leader = await startContender({ path, host, writer: WRITER, leaseMs: 5_000 });
      proxy.responseDelayMs = 520;
      const stopwatch = new Stopwatch();
      await until("it leads", () => leader.lease.heldLease());
      await until("it has renewed five times", () => leader.lease.stats.renewals >= 5);
      unlessStalled(stopwatch.read(), 500, () => {
        expect(leader.tokens.length).toBe(1);
        expect(leader.failures).toEqual([]);
      });
    },
  );
});
