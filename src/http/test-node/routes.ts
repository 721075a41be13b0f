import { type Context, Hono } from "hono";
import { MAX_MESSAGE_BYTES } from "../../limits.ts";
import type { Logger } from "../../observe/logger.ts";
import type { IdleControl } from "../../rpc/server.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { readText } from "../body.ts";
import { loggedError, statusOf } from "../error-responses.ts";
import { TestNodeCalls, type TestNodeParts } from "./calls.ts";

interface Env {
  Bindings: IdleControl;
}

export interface TestNodeContext {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the node begins to stop. */
  readonly stop: AbortSignal;
}

/** A call gets the request's body and the parameter `name` of its URL, and returns the fields of its response, if it has any. */
type Call = (argument: string, signal: AbortSignal, name?: string) => Promise<unknown>;

/**
 * The routes that only `hedgerow test-node` has, for the clients' test helpers. A request's body is the argument as
 * text. A response is JSON, and has `code` and `message` after a failure.
 */
export function testNodeRoutes(
  parts: TestNodeParts,
  { clock, logger, stop }: TestNodeContext,
): Hono<Env> {
  const calls = new TestNodeCalls(parts, clock);
  const serve = (call: Call) => async (c: Context<Env>) => {
    const request = c.req.raw;
    c.env.timeout(request, 0); // a job may be silent for longer than the listener allows
    using operation = new Operation(clock, c.req.path, { signal: request.signal }, Infinity, stop);
    try {
      const argument = await readText(request, clock, MAX_MESSAGE_BYTES, stop);
      return Response.json((await call(argument, operation.signal, c.req.query("name"))) ?? {});
    } catch (thrown) {
      const error = loggedError(thrown, logger);
      const { code, message } = error;
      return Response.json({ code, message }, { status: statusOf(error) });
    }
  };
  const revokeLeadership: Call = (_, signal) => calls.revokeLeadership(signal);
  const revokeKey: Call = (key, signal) => calls.revokeKey(key, signal);
  const ringAlarm: Call = (key, signal) => calls.ringAlarm(key, signal);
  const ringNamedAlarm: Call = (key, signal, name = "") => calls.ringAlarm(key, signal, name);
  const runSchedule: Call = async (name, signal) => {
    const { time } = await calls.runSchedule(name, signal);
    return { time }; // identifies the run in the history, which each client reads in its own types
  };
  return new Hono<Env>()
    .post("/test/revoke-leadership", serve(revokeLeadership))
    .post("/test/revoke-key", serve(revokeKey))
    .post("/test/ring-alarm", serve(ringAlarm))
    .post("/test/ring-named-alarm", serve(ringNamedAlarm))
    .post("/test/run-schedule", serve(runSchedule));
}
