import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { TablePermits } from "../../../src/hedge-peers/table-permits.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import { permitTiming } from "../../../src/claims/permits/timing.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test("while the store fails, the expiry of permits warns once in ten seconds, with the reason", async () => {
  const warnings: unknown[] = [];
  const clock = new ManualClock();
  const warn = (_: string, fields?: LogFields) => warnings.push(fields?.code);
  const logger = { ...silentLogger, warn };
  const context = { lockName: "demo", runtime: { clock }, logger, timing: permitTiming(5_000) };
  const store = { namesOf: () => Promise.reject(new HedgerowError("unavailable", "no database")) };
  const permits = new TablePermits(context as never, store as never, "127.0.0.1:8080", 1);
  await permits.expire();
  await permits.expire();
  expect(warnings).toEqual(["unavailable"]);
  clock.pass(10_000);
  await permits.expire();
  expect(warnings).toEqual(["unavailable", "unavailable"]);
});
