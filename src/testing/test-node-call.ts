import { type IncomingMessage, request } from "node:http";
import { json } from "node:stream/consumers";
import { type ErrorCode, HedgerowError } from "../client/node.ts";

type Route =
  | "revoke-leadership"
  | "revoke-key"
  | "ring-alarm"
  | `ring-named-alarm?name=${string}`
  | "run-schedule";

interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  /** Present unless a route for tests has responded. */
  readonly details?: unknown;
}

/**
 * Calls a route that only `hedgerow test-node` has, and returns its response. Throws the node's error. The node limits
 * the time of the call, so a test's fake timers have no effect. It avoids `fetch`, which tests often replace.
 */
export async function callTestNode<Result = unknown>(
  address: string,
  route: Route,
  argument = "",
): Promise<Result> {
  const options = { method: "POST", headers: { accept: "application/json" }, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${address}/test/${route}`, options, resolve).on("error", reject).end(argument);
  });
  const body = await json(response);
  if (response.statusCode === 200) return body as Result;
  const { code, message, details } = body as Refusal;
  const lacksRoute = code === "not_found" && details !== undefined;
  if (!lacksRoute) throw new HedgerowError(code, message);
  const problem = "the command hedgerow lacks this call";
  throw new HedgerowError("not_supported", `${problem}: install the client's release`);
}
