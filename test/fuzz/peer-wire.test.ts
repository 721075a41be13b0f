import { expect } from "bun:test";
import { isErrorCode } from "../../src/errors.ts";
import { ErrorDetailSchema } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { BatchErrorSchema, PeerService } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { decode } from "../../src/rpc/codec.ts";
import { errorFromResponse, fromBatchError } from "../../src/rpc/errors.ts";
import { serve } from "../../src/rpc/port.ts";
import { noSuchRoute, unaryRoutes } from "../../src/rpc/server.ts";
import { RecordingLogger, runtime } from "../kit/rpc/nodes.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { mutate, randomBytes } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes, type Plausible } from "./kit/messages.ts";
import { hostileRequest } from "./kit/requests.ts";
import { rounds, test } from "./kit/rounds.ts";

const { append, deliver } = PeerService.method;
const LIKELY: Plausible = {
  code: ["timeout", "conflict", "no_leader", "internal"],
};

function listener(logger: RecordingLogger) {
  const routes = [
    serve(append, async ({ key }) => ({ timestamp: key.length })),
    serve(deliver, async ({ data }) => ({ data })),
  ];
  const handle = unaryRoutes({
    clock: runtime.clock,
    logger,
    routes,
    maxBytes: 10_000,
  });
  return async (request: Request) => handle(request, { timeout() {} }) ?? noSuchRoute(request);
}

test("any request gets a reply, or an error that names the sender's fault", async () => {
  const logger = new RecordingLogger();
  const answer = listener(logger);
  const statuses = new Set<number>();
  await rounds(1_500, async (prng) => {
    const [path, schema] = prng.pick([
      ["Append", append.input],
      ["Deliver", deliver.input],
      ["Nothing", deliver.input],
    ] as const);
    const body = hostileBytes(prng, schema, LIKELY);
    const response = await answer(
      hostileRequest(prng, `http://127.0.0.1/hedgerow.v1.PeerService/${path}`, body),
    );
    statuses.add(response.status);
    const bytes = await response.bytes();
    if (response.status === 200) return;
    const error = errorFromResponse(response.status, response.headers, bytes);
    expectTyped(error, `status ${response.status} of ${path}`);
  });
  expect([...statuses].sort()).toEqual([200, 400, 404, 405, 413, 415, 501]);
  expect(logger.lines).toEqual([]);
});

test("errors from other nodes become HedgerowErrors, whatever they contain", async () => {
  await rounds(1_200, (prng) => {
    const wire = hostileBytes(prng, BatchErrorSchema, LIKELY);
    try {
      expect(isErrorCode(fromBatchError(decode(BatchErrorSchema, wire)).code)).toBe(true);
    } catch (error) {
      expect(expectTyped(error, "a batch's error")).toBe("invalid_argument");
    }
    const body = prng.chance(0.3) ? randomBytes(prng, 60) : errorJson(prng);
    const status = prng.pick([200, 302, 400, 401, 404, 413, 429, 499, 500, 502, 504]);
    expect(isErrorCode(errorFromResponse(status, new Headers(), body).code)).toBe(true);
  });
});

function errorJson(prng: Prng): Uint8Array {
  const value = Buffer.from(hostileBytes(prng, ErrorDetailSchema, LIKELY)).toString("base64");
  const details = [{ type: ErrorDetailSchema.typeName, value }];
  const code = prng.pick(["unavailable", "internal", "nonsense", 7, null]);
  const json = Buffer.from(JSON.stringify({ code, message: "message", details }));
  return prng.chance(0.5) ? mutate(prng, json) : json;
}
