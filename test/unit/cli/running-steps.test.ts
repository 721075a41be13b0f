import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { stepsTable } from "../../../src/cli/actor/running-steps.ts";
import { RunningStepSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

test.each([
  ["slot", "waits for a slot"],
  ["from-a-later-release", "from-a-later-release"],
  ["constructor", "constructor"],
])("the table of steps shows the stage %p as %p", (stage, text) => {
  const step = create(RunningStepSchema, { key: "carts/1", kind: "message", stage });
  expect(stepsTable([step])).toContain(`  ${text}  `);
});
