import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { Outbox } from "../../../src/attach/outbox.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test.each([
  ["another text", true, true],
  ["SystemExit: 3", false, false],
  ["SystemExit: 3", undefined, false],
])("the failure %p with has_exited %p counts as an exit: %p", async (value, hasExited, isExit) => {
  const outbox = new Outbox(new ManualClock());
  const { signal } = new AbortController();
  outbox.openStream(create(wire.WatchAttachmentRequestSchema, { sequence: 1n }), signal);
  const fields = { kind: wire.DeliveryKind.KEY, data: new Uint8Array() };
  const outcome = outbox.deliver({ fields, deadline: Infinity, signal, outlivesSender: false });
  const result = { case: "failure", value } as const;
  const flag = hasExited === undefined ? {} : { hasExited };
  outbox.finish([create(wire.DeliveryResultSchema, { number: 1n, result, ...flag })]);
  expect(await outcome).toEqual({ ...result, hasExited: isExit });
});

test("each result of one request settles its own delivery, also after a result without a delivery", async () => {
  const outbox = new Outbox(new ManualClock());
  const { signal } = new AbortController();
  outbox.openStream(create(wire.WatchAttachmentRequestSchema, { sequence: 1n }), signal);
  const fields = { kind: wire.DeliveryKind.KEY, data: new Uint8Array() };
  const replyOf = (byte: number) => ({ case: "reply", value: Uint8Array.of(byte) }) as const;
  const given = [replyOf(1), { case: "failure", value: "broken" } as const, replyOf(3)];
  const outcomes = given.map(() =>
    outbox.deliver({ fields, deadline: Infinity, signal, outlivesSender: false }),
  );
  const results = [...given, replyOf(4)].map((result, i) =>
    create(wire.DeliveryResultSchema, { number: BigInt(i + 1), result }),
  );
  outbox.finish(results.toReversed());
  expect(await Promise.all(outcomes)).toMatchObject(given);
});
