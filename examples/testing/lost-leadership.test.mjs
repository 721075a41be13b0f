// Tests the loss of the leadership, and a scheduled job. Run it with Vitest.
import { attach } from "hedgerow-client";
import { startNode } from "hedgerow-client/testing";
import { expect, onTestFinished, test } from "vitest";

test("a service leads again after a loss", async () => {
  const node = await startNode();
  const service = await attach(node.address);
  onTestFinished(() => service.close().finally(node.stop));
  const currentTerm = () => new Promise((resolve) => service.whileLeader(resolve));
  const first = await currentTerm();
  await node.revokeLeadership();
  expect(first.signal.aborted).toBe(true);
  expect((await currentTerm()).token).not.toBe(first.token);
});

test("the report succeeds", async () => {
  const node = await startNode();
  onTestFinished(node.stop);
  node.client.schedule("report", "30 2 * * *", () => console.log("reporting"));
  expect(await node.runSchedule("report")).toMatchObject({ outcome: "ok" });
});
