import type { ClientLimits } from "../../../src/http/access/client-address.ts";
import type { HttpAppOptions } from "../../../src/http/app.ts";
import type { GuardRules } from "../../../src/http/access/guard.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { type FakeMethods, fakeNode } from "../../kit/http/fake-node.ts";
import { appFor } from "../../kit/http/serve-node.ts";
import { loneApi } from "../../kit/http/lone-api.ts";

export interface AppKit {
  /** Sends a request to the app, as `http://127.0.0.1:9090` unless the headers say otherwise. */
  ask(path: string, init?: RequestInit): Promise<Response>;
  /** Sends a POST. */
  post(path: string, body?: BodyInit): Promise<{ status: number; text: string }>;
  /** Calls a unary method of the client API in JSON, or the method of another service at a path. */
  call(method: string, request: unknown): Promise<{ status: number; body: JsonObject }>;
  /** Everything that was logged, at any level. */
  readonly logged: readonly string[];
}

type JsonObject = Record<string, unknown>;

interface AppKitOptions extends Partial<GuardRules & Pick<HttpAppOptions, "clock" | "tokens">> {
  readonly limits?: ClientLimits;
}

/** The app of a fake node, called without a socket. */
export function appKit(
  replaced: FakeMethods = {},
  { limits, clock = systemClock(), tokens, ...rules }: AppKitOptions = {},
): AppKit {
  const logger = new RecordingLogger();
  const node = fakeNode(replaced);
  const app = appFor(node, {
    api: loneApi(node, clock, limits),
    rules: { boundHost: "127.0.0.1", hosts: [], origins: [], ...rules },
    tokens,
    logger,
    clock,
  });
  const ask = async (path: string, init: RequestInit = {}) =>
    app.fetch(new Request(`http://127.0.0.1:9090${path}`, init));
  return {
    ask,
    async post(path, body) {
      const response = await ask(path, { method: "POST", ...(body !== undefined && { body }) });
      return { status: response.status, text: await response.text() };
    },
    async call(method, request) {
      const response = await ask(
        method.startsWith("/") ? method : `/hedgerow.v1.HedgerowService/${method}`,
        {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: typeof request === "string" ? request : JSON.stringify(request),
        },
      );
      return { status: response.status, body: (await response.json()) as JsonObject };
    },
    logged: logger.lines,
  };
}
