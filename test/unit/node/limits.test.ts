import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { startPair } from "../../kit/started.ts";

/** Sends a broadcast to the other node. Returns the reply's bytes, or the error's code. */
async function answerOf(node: Hedgerow, data: Uint8Array): Promise<number | string> {
  const [reply] = await node.broadcast(data, { skipSelf: true });
  if (reply === undefined) throw new Error("nobody answered");
  return "data" in reply ? reply.data.length : HedgerowError.from(reply.error).code;
}

const KIB = 1024;
const MIB = 1024 * KIB;

test("too_large: the receiver's limit counts, for messages and for replies", async () => {
  const echo = { onBroadcast: (data: Uint8Array) => data };
  const [large, small] = await startPair(
    { ...echo, maxMessage: "8MiB" },
    { ...echo, maxMessage: KIB },
  );
  expect(await answerOf(large, new Uint8Array(KIB))).toBe(KIB);
  expect(await answerOf(large, new Uint8Array(KIB + 1))).toBe("too_large");
  expect(await answerOf(large, new Uint8Array(8 * MIB))).toBe("too_large");
  const own = small.broadcast(new Uint8Array(KIB + 1));
  expect(await failureOf(own)).toMatchObject({ code: "too_large" });
  const over = large.broadcast(new Uint8Array(8 * MIB + 1));
  expect(await failureOf(over)).toMatchObject({ code: "too_large" });
});

test("too_large: a reply over the caller's limit, and a reply over both limits", async () => {
  const replies = (bytes: number) => ({ onBroadcast: () => new Uint8Array(bytes) });
  const [asker, answerer] = await startPair(
    { ...replies(6 * MIB), maxMessage: "2KiB" },
    { ...replies(3 * KIB), maxMessage: "8MiB" },
  );
  expect(await answerOf(asker, new Uint8Array(1))).toBe("too_large");
  expect(await answerOf(answerer, new Uint8Array(1))).toBe("too_large");
  const large = { onBroadcast: () => new Uint8Array(6 * MIB), maxMessage: "8MiB" };
  const [one, other] = await startPair(large, large);
  expect(await answerOf(one, new Uint8Array(7 * MIB))).toBe(6 * MIB);
  expect(await answerOf(other, new Uint8Array(7 * MIB))).toBe(6 * MIB);
});

test("overloaded: too many concurrent calls from others; membership continues", async () => {
  const release = Promise.withResolvers<string>();
  let entered = 0;
  const [asker, busy] = await startPair(
    {},
    {
      maxCalls: 2,
      onBroadcast: () => {
        entered++;
        return release.promise;
      },
    },
  );
  const first = [answerOf(asker, new Uint8Array(1)), answerOf(asker, new Uint8Array(1))];
  await until("two are there", () => entered === 2);
  expect(await answerOf(asker, new Uint8Array(1))).toBe("overloaded");
  await busy.changeState("terminating");
  release.resolve("done");
  expect(await Promise.all(first)).toEqual([4, 4]);
  expect(await answerOf(asker, new Uint8Array(1))).toBe(4);
});

test("overloaded: too many streams from one node; too_large ends one stream", async () => {
  const options = {
    maxStreams: 1,
    maxMessage: "64KiB",
    async *onStreamBroadcast(messages: AsyncIterable<Uint8Array>) {
      for await (const message of messages) yield message;
    },
  };
  const [asker] = await startPair({}, options);
  const ends: (() => void)[] = [];
  const open = (bytes: number) => {
    async function* input() {
      yield new Uint8Array(bytes);
      await new Promise<void>((resolve) => ends.push(resolve));
    }
    return asker.streamBroadcast(input(), { skipSelf: true })[Symbol.asyncIterator]();
  };
  const first = open(1);
  expect((await first.next()).value).toMatchObject({ node: "b:1" });
  const second = (await open(1).next()).value;
  expect(second).toMatchObject({ node: "b:1", error: { code: "overloaded" } });
  ends[0]?.();
  while (!(await first.next()).done); // the replies before the end do not matter
  const large = (await open(65 * KIB).next()).value;
  expect(large).toMatchObject({ node: "b:1", error: { code: "too_large" } });
  for (const end of ends) end();
});
