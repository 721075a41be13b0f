import { expect, test } from "bun:test";
import { Hedgerow } from "../../../../src/hedgerow.ts";
import { until } from "../../../kit/wait.ts";

test("a member whose stop interrupts its handler of a broadcast has an error as its reply", async () => {
  const options = { store: "none", tls: "none", address: "127.0.0.1:0" } as const;
  const began = Promise.withResolvers<void>();
  const onBroadcast = () => new Promise<string>(() => began.resolve());
  await using sender = await Hedgerow.start(options);
  await using member = await Hedgerow.start({ ...options, join: [sender.address], onBroadcast });
  await until("both are members", () => sender.members().length === 2);
  const replies = sender.broadcast("x", { skipSelf: true });
  await began.promise;
  await member.stop();
  expect(await replies).toMatchObject([{ node: member.address, error: { code: "stopped" } }]);
});
