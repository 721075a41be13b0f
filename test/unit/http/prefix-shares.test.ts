import { expect, test } from "bun:test";
import { ClientMemory } from "../../../src/concurrency/client-memory.ts";
import { prefixShares } from "../../../src/http/api/prefix-shares.ts";
import { withReservation } from "../../../src/http/reply-reservations.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { CLIENT_METHODS } from "../../../src/rpc/client-services.ts";
import { ReplyReservation, UnsentReplies } from "../../../src/rpc/unsent-replies.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const MIB = 1024 * 1024;

test("a service whose callers read no replies gets no more, until they do, and its neighbor still gets its own", async () => {
  const clock = new ManualClock();
  const limits = { containerBytes: 512 * MIB, spillBytes: 128 * MIB };
  const clientMemory = new ClientMemory(clock, silentLogger, limits);
  const unsent = new UnsentReplies(clock, undefined, clientMemory);
  const parts = {
    clientMemory,
    statePrefixes: { prefixOf: (key: string) => key },
    workers: { serviceOf: (prefix: string) => prefix.replace(/\d+/, "") },
  } as unknown as Parameters<typeof prefixShares>[2];
  const data = new Uint8Array(MIB);
  const actor = { method: CLIENT_METHODS.sendToOwner, handle: async () => ({ data }) };
  const route = withReservation(prefixShares(clock, 10_000, parts)(actor));
  const replies: ReplyReservation[] = [];
  /** Calls on a connection of its own, and leaves the reply unread. */
  const call = async (key: string): Promise<string> => {
    const reply = new ReplyReservation(
      unsent,
      () => unsent.connection(reply),
      () => {},
    );
    replies.push(reply);
    return await route
      .handle({ key }, { timeoutMs: 1_000, reply })
      .then(() => reply.settle(data.length))
      .then(
        () => "ok",
        ({ code }) => code,
      );
  };

  const codes = await Promise.all(Array.from({ length: 200 }, (_, i) => call(`greedy${i % 20}/`)));
  expect(new Set(codes)).toEqual(new Set(["ok", "outcome_unknown"]));
  expect([await call("greedy0/"), await call("neighbor/")]).toEqual(["overloaded", "ok"]);
  for (const reply of replies) reply.release();
  expect(await call("greedy0/")).toBe("ok");
});
