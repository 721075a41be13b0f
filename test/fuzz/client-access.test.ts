import { expect } from "bun:test";
import { errorFromJsonBytes, endStreamFromJson } from "@connectrpc/connect/protocol-connect";
import { Code, ConnectError } from "@connectrpc/connect";
import { HedgerowError } from "../../src/errors.ts";
import { accessRefusal } from "../../src/http/access/access.ts";
import { refuse } from "../../src/http/error-responses.ts";
import { parseTokens, tokensOf } from "../../src/http/access/tokens.ts";
import { EnvelopeReader } from "../../src/rpc/envelopes.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileRequest } from "./kit/requests.ts";
import { rounds, test } from "./kit/rounds.ts";
import { mutateText, text } from "./kit/texts.ts";

const WRITER = "0123456789abcdef0123456789abcdef";
const READER = "fedcba9876543210fedcba9876543210";
const TOKENS = tokensOf(parseTokens(`rw ${WRITER}\nro ${READER}\n`, "tokens"));

const OPEN = [
  "/livez",
  "/readyz",
  "/servingz",
  "/grpc.health.v1.Health/Check",
  "/grpc.health.v1.Health/Watch",
];
const SERVICE = "/hedgerow.v1.HedgerowService";
const READ = ["/", "/get", "/metrics", `${SERVICE}/Get`, `${SERVICE}/WatchLog`, `${SERVICE}/List`];
const WRITE = [
  "/put",
  "/send",
  `${SERVICE}/Put`,
  `${SERVICE}/Purge`,
  `${SERVICE}/AcquireLock`,
  "/sos",
  "/nothing",
];

function hostilePath(prng: Prng): string {
  const path = prng.pick([...OPEN, ...READ, ...WRITE]);
  if (prng.chance(0.3)) return path;
  const suffix = prng.pick(["/", "//", "/..", "%00", ";x", ".", "\0", text(prng)]);
  return prng.pick([path + suffix, mutateText(prng, path), path.toUpperCase(), `/${path}`]);
}

function hostileHeader(prng: Prng): string | null {
  const token = prng.pick([WRITER, READER, text(prng), "", "=".repeat(40)]);
  const scheme = prng.pick(["Bearer ", "bearer  ", "Basic ", "Bearer", "", "Bearer\t"]);
  return prng.pick([null, scheme + token, mutateText(prng, scheme + token)]);
}

test("a call without a valid token is rejected, and a read-only token cannot write", async () => {
  const outcomes = await rounds(6_000, (prng) => {
    const path = hostilePath(prng);
    const authorization = hostileHeader(prng);
    const what = `${JSON.stringify(path)} with ${JSON.stringify(authorization)}`;
    const refusal = accessRefusal(TOKENS, { path, authorization });
    if (refusal !== null) {
      for (const token of [WRITER, READER]) expect(refusal.message).not.toContain(token);
      return expectTyped(refusal, what);
    }
    const has = (token: string) =>
      authorization?.toLowerCase().startsWith("bearer ") && authorization.trimEnd().endsWith(token);
    const mayRead = has(READER) && !WRITE.includes(path);
    if (!OPEN.includes(path) && !has(WRITER) && !mayRead) throw new Error(what);
    return "accepted";
  });
  expect(new Set(outcomes)).toEqual(new Set(["accepted", "forbidden", "unauthenticated"]));
});

/** The error's code as a client of the request's protocol reads it. */
async function codeIn(response: Response): Promise<string> {
  const type = response.headers.get("content-type") ?? "";
  const body = await response.bytes();
  if (type.startsWith("application/grpc"))
    return `grpc-status ${response.headers.get("grpc-status")}`;
  if (type.startsWith("application/connect+")) {
    const reader = new EnvelopeReader(10_000);
    reader.push(body);
    const { error } = endStreamFromJson(reader.next()?.data ?? new Uint8Array());
    return `end of stream: ${Code[error?.code ?? 0]}`;
  }
  if (type === "application/json") {
    const unknown = new ConnectError("unreadable", Code.Unknown);
    const { code } = errorFromJsonBytes(body, response.headers, unknown);
    return `connect: ${Code[code]}`;
  }
  return `${response.status}: ${Buffer.from(body)}`;
}

test("a rejection is readable for the client, whatever its protocol", async () => {
  const error = new HedgerowError("unauthenticated", "show a token: \u{1f994}\n");
  const codes = await rounds(800, (prng) => {
    const strange = `/${encodeURIComponent(text(prng).toWellFormed())}`;
    const path = prng.pick([`${SERVICE}/Put`, strange]);
    const request = hostileRequest(prng, `http://127.0.0.1:9090${path}`, new Uint8Array());
    return codeIn(refuse(request, error));
  });
  expect([...new Set(codes)].sort()).toEqual([
    "401: show a token: \u{1f994}\n\n",
    "connect: Unauthenticated",
    "end of stream: Unauthenticated",
    "grpc-status 16",
  ]);
});
