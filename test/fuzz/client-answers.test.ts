import { expect } from "bun:test";
import { create, type DescMethod } from "@bufbuild/protobuf";
import { createClient } from "../../src/client/index.ts";
import { BATCH_METHODS } from "../../src/client/transport/sharing/call-kinds.ts";
import { ErrorDetailSchema, HedgerowService } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { END_OF_STREAM_FLAG, envelope } from "../../src/rpc/envelopes.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { chunksOf, join, mutate, randomBytes } from "./kit/bytes.ts";
import { expectTypedByPeer } from "./kit/errors.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { hostileBytes, type Plausible } from "./kit/messages.ts";
import { streamOf } from "./kit/requests.ts";
import { rounds, test } from "./kit/rounds.ts";

const TIMEOUT_MS = 40;

const DETAIL: Plausible = {
  code: ["conflict", "not_found", "forbidden", "canceled", "no_leader", "internal", "nonsense"],
  leader: ["10.0.0.9:8080", "", "not an address"],
  token: [0n, 1n, 2n ** 53n],
  retry_delay_ms: [0, 1, 10, 2 ** 32 - 1],
};
const CODES = ["unavailable", "aborted", "internal", "canceled", "unknown"];

function errorJson(prng: Prng): string {
  const value = Buffer.from(hostileBytes(prng, ErrorDetailSchema, DETAIL)).toString("base64");
  const detail = { type: ErrorDetailSchema.typeName, value };
  const error = JSON.stringify({
    code: prng.pick(prng.chance(0.9) ? CODES : ["nonsense", 7, null, undefined]),
    message: prng.pick(["m", "m", "m", "\n\0", 7]),
    details: prng.chance(0.1) ? [detail, { type: "x", value: "!" }] : [detail],
  });
  if (prng.chance(0.8)) return error;
  return prng.chance(0.5) ? mutateJson(prng, error) : randomJson(prng);
}

const STATUSES = [400, 401, 403, 404, 408, 409, 413, 429, 499, 500, 502, 503, 504];

function hostileResponse(prng: Prng, { output, methodKind }: DescMethod): Response {
  const unary = methodKind === "unary";
  const right = `application/${unary ? "" : "connect+"}proto`;
  const type = prng.chance(0.9) ? right : prng.pick(["application/json", "text/html", ""]);
  const status = prng.pick([200, 200, prng.pick(STATUSES)]);
  const headers = new Headers({ "content-type": status === 200 ? type : "application/json" });
  if (prng.chance(0.05)) headers.set("content-encoding", prng.pick(["gzip", "x"]));
  if (prng.chance(0.05)) headers.set("connect-content-encoding", prng.pick(["gzip", "x"]));
  if (status !== 200) return new Response(errorJson(prng), { status, headers });
  if (unary) return new Response(hostileBytes(prng, output), { headers });
  const messages = Array.from({ length: prng.int(4) }, () => envelope(hostileBytes(prng, output)));
  const last = prng.pick(["{}", `{"error":${errorJson(prng)}}`, randomJson(prng)]);
  const end = envelope(Buffer.from(last));
  end[0] = prng.pick([END_OF_STREAM_FLAG, END_OF_STREAM_FLAG, END_OF_STREAM_FLAG, 0, 1, 255]);
  const whole = prng.chance(0.1) ? randomBytes(prng, 60) : join(...messages, end);
  const sent = prng.chance(0.6) ? whole : mutate(prng, whole);
  return new Response(streamOf(chunksOf(prng, sent)), { headers });
}

/** Errors of the platform's fetch. */
function fetchError(prng: Prng): unknown {
  const code = prng.pick(["ECONNREFUSED", "ECONNRESET", "ENOTFOUND", "nonsense", 7]);
  const error = Object.assign(new TypeError("fetch failed"), { code });
  const wrapped = new TypeError("fetch failed", { cause: error });
  return prng.pick([error, wrapped, "text", null, undefined, new DOMException("x", "AbortError")]);
}

type Call = (request: unknown, options: object) => Promise<unknown> | AsyncIterable<unknown>;

async function* requests({ input }: DescMethod) {
  yield create(input);
}

test("every call ends in time, with the response's content or a typed error", async () => {
  const outcomes = new Set<string>();
  await rounds(30, async (prng) => {
    for (const method of HedgerowService.methods) {
      if (BATCH_METHODS.includes(method)) continue; // the client has no such functions
      const client = createClient({
        addresses: ["http://127.0.0.1:1", "http://127.0.0.1:2"].slice(prng.int(2)),
        retries: prng.pick([0, 0, 0, 5]),
        fetch: async (_, { signal }) => {
          if (prng.chance(0.1)) throw fetchError(prng);
          if (!prng.chance(0.03)) return hostileResponse(prng, method);
          return new Promise((_, reject) => {
            signal?.addEventListener("abort", () => reject(signal.reason));
          });
        },
      });
      const call = client[method.localName as keyof typeof client] as unknown as Call;
      const sendsOne = /^(unary|server_streaming)$/.test(method.methodKind);
      const run = async () => {
        const request = sendsOne ? create(method.input) : requests(method);
        const response = call(request, { timeoutMs: TIMEOUT_MS });
        if (response instanceof Promise) await response;
        else for await (const message of response) expect(message).toBeDefined();
        return "succeeded";
      };
      outcomes.add(await run().catch((error) => expectTypedByPeer(error, method.name)));
    }
  });
  const expected = ["succeeded", "outcome_unknown", "timeout"];
  expect([...outcomes]).toEqual(expect.arrayContaining(expected));
  expect(outcomes.size).toBeGreaterThan(6);
});
