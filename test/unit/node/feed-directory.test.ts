import { expect, test } from "bun:test";
import { create, type DescMethodUnary } from "@bufbuild/protobuf";
import { type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import { ChangeFeedRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { FeedDirectory } from "../../../src/node/feed-directory.ts";
import { encode } from "../../../src/rpc/codec.ts";
import type { Peers } from "../../../src/rpc/port.ts";
import { webRandom } from "../../../src/runtime/web.ts";
import { expectCode } from "../../kit/errors.ts";

const TOKEN = "a-token-of-a-client";

/** The directory of a:1, whose only other member is b:1. It records its requests, and fails them with `failure`. */
function directoryWith(failure?: HedgerowError) {
  const sent: { readonly to: string; readonly bytes: Buffer }[] = [];
  const unary = async (to: string, { input }: DescMethodUnary, request: never) => {
    sent.push({ to, bytes: Buffer.from(encode(input, request)) });
    if (failure !== undefined) throw failure;
    return {};
  };
  const peers = { unary } as unknown as Peers;
  const others = () => ["b:1"];
  const directory = new FeedDirectory({ self: "a:1", peers, random: webRandom(), others });
  const change = (feed: string) =>
    directory.change(create(ChangeFeedRequestSchema, { feed }), TOKEN, {});
  return { change, sent };
}

test("a change goes only to a listed member, without the token or a digest that fits another feed", async () => {
  const { change, sent } = directoryWith();
  for (const feed of ["", "@", "id@c:1", "id@b:1@c:1", "id@c:1@b:1", "id@b:10"])
    await expectCode(change(feed), "unavailable");
  expect(sent).toEqual([]);
  await change("one@b:1");
  await change("two@b:1");
  expect(sent.map(({ to, bytes }) => [to, bytes.includes(TOKEN)])).toEqual([
    ["b:1", false],
    ["b:1", false],
  ]);
  expect(sent[0]?.bytes.subarray(-32)).not.toEqual(sent[1]?.bytes.subarray(-32));
});

test.each<[ErrorCode, ErrorCode]>([
  ["not_supported", "unavailable"],
  ["not_found", "unavailable"],
  ["wrong_cluster", "unavailable"],
  ["outcome_unknown", "unavailable"],
  ["stopped", "unavailable"],
  ["timeout", "timeout"],
  ["overloaded", "overloaded"],
])("if the feed's node fails with %s, the client gets %s", async (thrown, seen) => {
  await expectCode(directoryWith(new HedgerowError(thrown, "failed")).change("id@b:1"), seen);
});
