import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { Hedgerow } from "../../../../src/hedgerow.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { HeartbeatWriter } from "../../../../src/store/sqlite/heartbeats.ts";

test("on SQLite only a client's first renewal does not wait for others to share its transaction", async () => {
  const store = `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
  await using node = await Hedgerow.start({ store, address: "127.0.0.1:0" });
  const { leases } = node.core.locks;
  const { token } = await leases.acquire(
    { name: "a", leaseMs: 60_000, waitMs: 0, waitedMs: 0 },
    {},
  );
  using write = spyOn(HeartbeatWriter.prototype, "write");
  const timeoutMs = 20_123; // tells these calls from the leader's own renewals
  for (let i = 0; i < 2; i++) await leases.renew("a", 60_000, token, { timeoutMs });
  const calls = write.mock.calls.filter(([, options]) => options.timeoutMs === timeoutMs);
  expect(calls.map(([, , , isUrgent]) => isUrgent)).toEqual([true, false]);
});
