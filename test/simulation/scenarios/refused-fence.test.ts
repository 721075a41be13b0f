// A refused fence ends the claim. locks.test.ts covers named locks.
import { expect, setDefaultTimeout, test } from "bun:test";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const direct = (fence: { name: string; token: string }) => ({ fence, directWrite: true });

test("a put that the leader's own fence refuses ends its term at once", () => {
  const story = new Story({ nodes: 1 });
  const { core } = story.settledLeader();
  const fence = { name: lockRowName("simulated"), token: core.token ?? "" };
  story.cluster.database.deleteLockRow(fence.name);
  expect(story.outcome(core.log.put("key", "value", direct(fence))).error?.code).toBe("fenced");
  expect(core.isLeader && core.token === fence.token).toBe(false);
});

test("a put that the fence of a key's owner refuses ends the claim at once, and the node takes the key again", () => {
  const sharding = { shards: 7, placement: "rendezvous" } as const;
  const story = new Story({ nodes: 1, configure: () => ({ sharding }) });
  const { core } = story.settledLeader();
  const owned = () => core.owners.messages.owned("key");
  story.until("the node owns the key", LEASE_MS, () => owned() !== null);
  const { name = "", token = "", signal } = owned() ?? {};

  const older = direct({ name, token: "1" });
  expect(story.outcome(core.log.put("key", "value", older)).error).toMatchObject({
    code: "fenced",
    message: expect.stringContaining("that term as leader or owner has ended"),
  });
  expect(signal?.aborted).toBe(false);

  story.cluster.database.deleteLockRow(name);
  const put = story.outcome(core.log.put("key", "value", direct({ name, token })));
  expect([put.error?.code, signal?.aborted]).toEqual(["fenced", true]);
  story.until("the node owns the key again", LEASE_MS, () => owned() !== null);
  story.value(core.log.put("key", "value", direct({ name, token: owned()?.token ?? "" })));
});
