// A state prefix that is misspelled, or removed while it is in use.
import { create } from "@bufbuild/protobuf";
import { expect, setDefaultTimeout, test } from "bun:test";
import type { AttachServer } from "../../../src/attach/attach-server.ts";
import { AttachRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { PREFIX, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

function attachWith({ core }: SimulatedNode, prefix: string): void {
  const request = { process: "service", stateHandlers: { handlers: [{ prefix }] } };
  (core.attachServer as AttachServer).attach(create(AttachRequestSchema, request));
}

test("without onKey, a message for a key under no state prefix names the prefixes, and first how to add one", () => {
  const story = new StepStory({}, { onKey: undefined });
  expect(story.errorOf("move", "game/7")).toMatchObject({
    code: "no_handler",
    message: expect.stringMatching(
      /^sendToOwner: "game\/7" is under no state prefix \(the cluster has "games\/"\): add its prefix .* onKey/,
    ),
  });
});

test("without a service, a message names the handler of its key, and Attach names the prefixes", () => {
  const story = new StepStory({ nodes: 1, attach: () => true });
  expect(story.errorOf("move")?.message).toContain(
    'a service with actors or keyStates for "games/"',
  );
  expect(story.errorOf("move", "other")?.message).toContain("a service with actors or onKey");
  expect(() => attachWith(story.client, "game/")).toThrow(
    '(the cluster has "games/"): add it with `hedgerow states add game/`',
  );
});

test("the check before a removal names each node and process that declares the prefix, and needs all members", () => {
  const story = new StepStory({ attach: () => true });
  const [asker, other] = story.cluster.nodes as [SimulatedNode, SimulatedNode];
  const { statePrefixes } = asker.core.log;
  const errorOf = (prefix: string) =>
    story.outcome(statePrefixes.declarers.checkNone(prefix)).error;
  expect(errorOf(PREFIX)).toMatchObject({
    code: "taken",
    message: expect.stringContaining(`the node ${asker.address}, the node ${other.address}:`),
  });
  story.value(statePrefixes.add("orders/"));
  expect(errorOf("orders/")).toBeNull();
  attachWith(other, "orders/");
  expect(errorOf("orders/")?.message).toContain(`by the process "service" on ${other.address}:`);
  story.cluster.crash(other);
  expect(errorOf("orders/")?.code).toBe("unavailable");
});
