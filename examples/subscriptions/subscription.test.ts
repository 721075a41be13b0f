// Tests a year of billing without a node, a payment service or a database. Run it with `bun test`.
import { expect, spyOn, test } from "bun:test";
import { queuedCall } from "hedgerow-client";
import { offlineActor, runQueuedCall } from "hedgerow-client/testing";
import { backend } from "./backend";
import { Subscription } from "./subscription";

test("twelve renewals with one declined card", async () => {
  const results = new Map<string, boolean>();
  // Declines the third charge, and replays each key's result.
  spyOn(backend, "charge").mockImplementation(async (key) => {
    if (!results.has(key)) results.set(key, results.size !== 2);
    return results.get(key) === true;
  });
  spyOn(backend, "saveRow").mockResolvedValue();
  const saveInvoice = spyOn(backend, "saveInvoice").mockResolvedValue();
  const subscription = offlineActor(Subscription, { id: "ann" });
  await runQueuedCall(subscription, queuedCall(Subscription, "ann").start());
  await subscription.passTime(365 * 86_400_000, { runActivities: true });
  expect(subscription.state).toMatchObject({ status: "active", paid_months: 12, declines: 1 });
  expect(saveInvoice).toHaveBeenCalledTimes(12);
});
