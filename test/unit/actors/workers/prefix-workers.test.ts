import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { StateHandlerSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { PrefixWorkers } from "../../../../src/actors/workers/prefix-workers.ts";
import { workerGroupOf } from "../../../../src/actors/workers/worker-group.ts";

function groupOf(version: number, alarms: { name: string; attempts: number }[]) {
  const namedAlarms = { handlers: alarms };
  const handler = create(StateHandlerSchema, { prefix: "orders/", version, namedAlarms });
  return workerGroupOf(`home-${version}`, { handlers: [handler], ids: [version] });
}

const older = groupOf(1, [
  { name: "expire", attempts: 3 },
  { name: "remind", attempts: 5 },
]);
const newer = groupOf(2, [{ name: "expire", attempts: 10 }]);

test.each([
  ["is listed last", [older, newer], []],
  ["is listed first", [newer, older], []],
  ["has just left", [older], [newer.handlers]],
])("in a rollout, an alarm has the policy of the newest version, if that %s", (_, groups, left) => {
  const { namedAlarms } = new PrefixWorkers("orders/", groups, left);
  expect(namedAlarms?.get("expire")?.attempts).toBe(10);
  expect(namedAlarms?.get("remind")?.attempts).toBe(5);
});
