import { expect, test } from "bun:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { connect } from "../../../src/client/node.ts";
import { AcquireLockResponseSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import { confirmedClaim } from "../../kit/confirmed-claim.ts";
import { Machine } from "../../simulation/world/machine.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";
import { NOBODY } from "./client-kit.ts";

const LEASE_MS = 8_000;

/** Holds a claim whose process is paused for `pauseMs` after 2.5 s. A silent node renews nothing. */
function lossOf(pauseMs: number, node: "healthy" | "silent", failsAt = (_: number) => false) {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler);
  const lease = durationFromMs(LEASE_MS);
  const found = { blocks: [] as number[], messages: [] as string[] };
  const onBlocked = (ms: number) => void found.blocks.push(Math.round(ms));
  let renewals = 0;
  const renew = async () => {
    if (failsAt(renewals++)) throw new Error(`no database ${renewals > 1 ? "still" : "now"}`);
    return node === "healthy" ? lease : undefined;
  };
  const grant = { lease, sentAt: clock.now(), renew };
  void confirmedClaim(clock, grant, { onBlocked }).then(async (claim) => {
    if (claim !== null)
      found.messages.push((await claim.lost).message, claim.signal.reason.message);
  });
  scheduler.at(2_500, () => clock.pause());
  scheduler.at(2_500 + pauseMs, () => clock.resume());
  scheduler.runUntil(60_000);
  return found;
}

test("a claim that expires while its process is blocked names that cause and the duration", () => {
  const cause =
    "not renewed in time, since this process was blocked or suspended for at least 9500 ms";
  expect(lossOf(10_000, "healthy")).toEqual({
    blocks: [9_500],
    messages: [cause, `the lock is lost: ${cause}`],
  });
});

test("a short block is not named as the cause if the node is silent", () => {
  const { blocks, messages } = lossOf(1_000, "silent");
  expect([blocks, messages[1]]).toEqual([[], "the lock is lost: not renewed in time"]);
});

test("a claim that expires names its last failed renewal, unless a later one had a response", () => {
  const lost = "the lock is lost: not renewed in time";
  expect(lossOf(0, "silent", () => true).messages[1]).toBe(`${lost}: no database still`);
  expect(lossOf(0, "silent", (renewal) => renewal === 0).messages[1]).toBe(lost);
});

test("work that blocks beyond its lease and then releases its lock gets a warning", async () => {
  const granted = create(AcquireLockResponseSchema, { token: "7", lease: durationFromMs(400) });
  const warnings: [string, LogFields | undefined][] = [];
  await using client = connect(NOBODY, {
    logger: { ...silentLogger, warn: (message, fields) => void warnings.push([message, fields]) },
    shareRequests: false,
    fetch: async () =>
      new Response(toBinary(AcquireLockResponseSchema, granted), {
        headers: { "content-type": "application/proto" },
      }),
  });
  const held = await client.lock("orders").acquire();
  Bun.sleepSync(500);
  await held.release();
  expect(warnings).toEqual([
    [
      expect.stringContaining("while this process was blocked"),
      { claim: 'lock "orders"', blockedMs: expect.any(Number) },
    ],
  ]);
});
