// The client and the command line word their errors from a node's reason and facts, whatever its message.
import { expect, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { explainedWrite } from "../../../src/cli/spill/explain.ts";
import { connect } from "../../../src/client/node.ts";
import { type ErrorCode, type ErrorExtras, HedgerowError, messageOf } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { errorResponse } from "../../../src/rpc/errors.ts";
import { failureOf } from "../../kit/wait.ts";
import { confirmedClaim } from "../../kit/confirmed-claim.ts";
import { Machine } from "../../simulation/world/machine.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";
import { NOBODY } from "./client-kit.ts";

const errorOf = (code: ErrorCode, extras: ErrorExtras) => new HedgerowError(code, "a text", extras);

function refusedClient(error: HedgerowError) {
  return connect(NOBODY, { logger: silentLogger, fetch: async () => errorResponse(error) });
}

test("a wait that runs out names the node's cause", async () => {
  const facts = { why: "it is held" };
  await using client = refusedClient(errorOf("not_acquired", { reason: "deadline", facts }));
  const failure = await failureOf(client.lock("a").acquire({ timeoutMs: 3_000 }));
  expect(messageOf(failure)).toContain("not done within 3000 ms (it is held): try again");
});

test.each([
  [{ reason: "deadline" }, "a text: see `hedgerow doctor`, or raise timeoutMs"],
  [{ reason: "deadline", facts: { why: "no database" } }, "a text"],
  [{}, "a text"],
] as const)("a timeout with %j says %p", async (extras, message) => {
  await using client = refusedClient(errorOf("timeout", extras));
  expect(messageOf(await failureOf(client.send("hello")))).toBe(message);
});

test("a lost claim names the node's cause", () => {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler);
  const loss = errorOf("claim_lost", { reason: "claim_ended", facts: { why: "it was revoked" } });
  const renew = () => Promise.reject(loss);
  let signal: AbortSignal | undefined;
  const grant = { lease: durationFromMs(8_000), sentAt: clock.now(), renew };
  void confirmedClaim(clock, grant).then((claim) => (signal = claim?.signal));
  scheduler.runUntil(60_000);
  expect(messageOf(signal?.reason)).toBe("the lock is lost: it was revoked");
});

test("spill write names its own flag for another limit", () => {
  const facts = { limit: "diskBytes", value: "1024" };
  const error = explainedWrite("s", errorOf("other_limit", { reason: "limit_differs", facts }));
  expect(messageOf(error)).toStartWith("spill store s exists with --disk 1024: ");
});
