import { expect, test } from "bun:test";
import { type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import { OutageLogger } from "../../../src/store/outage-logger.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";

test("an outage is logged once, and its end once, however many calls fail", async () => {
  const clock = new ManualClock();
  const logger = new RecordingLogger();
  const outages = new OutageLogger(clock, logger);
  const call = async (code: ErrorCode | null) => {
    const result = code === null ? null : new HedgerowError(code, "the server is gone");
    const watched = outages.watched("lock_renew", async () => {
      if (result !== null) throw result;
    });
    expect(await watched().catch((error: unknown) => error)).toBe(result ?? undefined);
  };
  await call("fenced");
  expect(logger.lines).toEqual([]);
  for (const code of ["timeout", "unavailable", "outcome_unknown"] as const) await call(code);
  expect(logger.lines).toEqual([expect.stringContaining("the database does not answer")]);
  clock.pass(3_000);
  await call(null);
  await call(null);
  expect(logger.lines.slice(1)).toEqual([expect.stringContaining("answers again")]);
});
