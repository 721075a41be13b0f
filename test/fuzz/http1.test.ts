import { expect } from "bun:test";
import { silentLogger } from "../../src/observe/logger.ts";
import { BodyReader } from "../../src/rpc/body-reader.ts";
import { parseRequestHead } from "../../src/router/heads.ts";
import { RefusedRequest } from "../../src/router/rules.ts";
import { DEFAULT_KEY_SOURCES } from "../../src/router/key-source.ts";
import { RequestKeys } from "../../src/router/request-keys.ts";
import { Http1ResponseParser } from "../../src/peers/http1.ts";
import { bytes } from "../kit/rpc/nodes.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { chunksOf, join, mutate, randomBytes } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { rounds, test } from "./kit/rounds.ts";
import { text } from "./kit/texts.ts";

// Two parsers of HTTP/1.1: for responses that carry streams between nodes, and for requests to the router.

const LENGTHS = ["5", "0", "-1", "1.5", "0x5", "1e3", "", "99999999999999999999", "5, 5"];

function headers(prng: Prng): string {
  const lines = [
    "host: a",
    `content-length: ${prng.pick(LENGTHS)}`,
    "transfer-encoding: chunked",
    `transfer-encoding: ${prng.pick(["gzip, chunked", "CHUNKED", "identity"])}`,
    `connection: ${prng.pick(["close", "x-a, upgrade", "host", "content-length"])}`,
    `x-shard-key: ${prng.pick(["a", "", "%zz", "é"])}`,
    `${prng.pick(["a b", "é", "x"])}: ${text(prng)}`,
    "hedgerow-token: 1",
    prng.pick([" folded: line", ": nameless"]),
  ];
  return lines
    .filter(() => prng.chance(0.25))
    .map((line) => `${line}\r\n`)
    .join("");
}

/** A chunked body. Some chunks have a wrong size, a strange extension or no end. */
function chunkedBody(prng: Prng): Uint8Array {
  const chunk = () => {
    const data = randomBytes(prng, 40);
    const { length } = data;
    const size = prng.pick([length, length, length, length, 0, -1, 2 ** 40]).toString(16);
    const extension = prng.pick(["", "", "", ";a=b", " ", "x".repeat(80)]);
    const end = prng.pick(["\r\n", "\r\n", "\r\n", "\r\n", "\n", ""]);
    return join(bytes(`${size}${extension}\r\n`), data, bytes(end));
  };
  const end = bytes(prng.pick(["0\r\n\r\n", "0\r\n\r\n", "0\r\n", ""]));
  return join(...Array.from({ length: prng.int(4) }, chunk), end);
}

const oftenChanged = (prng: Prng, whole: Uint8Array) =>
  prng.chance(0.6) ? whole : mutate(prng, whole);

/** The parsed response, or the error of an invalid one. */
function parseResponse(chunks: readonly Uint8Array[]) {
  const events: string[] = [];
  const body: Uint8Array[] = [];
  const reader = new Http1ResponseParser({
    head: (status, headers) => void events.push(`${status} ${JSON.stringify([...headers])}`),
    data: (data) => void body.push(data.slice()),
    end: () => void events.push("end"),
  });
  let code: string | null = null;
  try {
    for (const chunk of chunks) reader.push(Buffer.from(chunk));
  } catch (error) {
    code = expectTyped(error, "a response");
  }
  return { code, events, body: join(...body), mayEnd: reader.mayEnd };
}

test("any bytes are a response, the same for any division into chunks, or invalid", async () => {
  const codes = await rounds(1_500, (prng) => {
    const status = prng.pick(["200 OK", "200 OK", "503 x", "100 Continue", "20 x", ""]);
    const early = prng.chance(0.1) ? "HTTP/1.1 100 Continue\r\n\r\n".repeat(prng.int(50)) : "";
    const head = bytes(`${early}HTTP/1.1 ${status}\r\n${headers(prng)}\r\n`);
    const response = oftenChanged(prng, join(head, chunkedBody(prng)));
    const parsed = parseResponse([response]);
    expect(parsed.body.length).toBeLessThanOrEqual(response.length);
    expect(parseResponse(chunksOf(prng, response))).toEqual(parsed);
    return parsed.code;
  });
  expect(new Set(codes)).toEqual(new Set([null, "outcome_unknown"]));
});

test("an endless head of a response is limited in size", () => {
  const early = Buffer.from("HTTP/1.1 100\r\n\r\n".repeat(30_000));
  for (const chunks of [[early], Array.from({ length: 30_000 }, () => early.subarray(0, 16))]) {
    expect(parseResponse(chunks)).toMatchObject({ code: "outcome_unknown", events: [] });
  }
});

test("the head of any request is accepted with one body, or rejected with a status", async () => {
  const targets = ["/", "/?x-shard-key=a", "/?x-shard-key=%ff&x-shard-key=b", "*", "a b"];
  const statuses = await rounds(3_000, (prng) => {
    const line = `${prng.pick(["GET", "POST", "CONNECT", "é"])} ${prng.pick(targets)} HTTP/1.1`;
    const head = oftenChanged(prng, bytes(`${line}\r\n${headers(prng)}`));
    try {
      const text = Buffer.from(head).toString("latin1");
      const keys = new RequestKeys(DEFAULT_KEY_SOURCES, silentLogger);
      const { lines, body } = parseRequestHead(text, keys, "10.0.0.1");
      expect(lines.toLowerCase()).not.toContain("\r\nhedgerow-");
      expect(body === "chunked" || Number.isSafeInteger(body)).toBe(true);
      expect(/content-length/i.test(lines) && /transfer-encoding/i.test(lines)).toBe(false);
      return 200;
    } catch (error) {
      if (error instanceof RefusedRequest) return error.status;
      throw error;
    }
  });
  expect(new Set(statuses)).toEqual(new Set([200, 400, 501]));
});

/** The parsed body and its end; null for an invalid one. */
function parseBody(pieces: readonly Uint8Array[]): string | null {
  const data: Uint8Array[] = [];
  const reader = new BodyReader("chunked", (piece) => void data.push(piece.slice()));
  let end = 0;
  try {
    for (const piece of pieces) if (!reader.isDone) end += reader.read(piece);
  } catch {
    return null;
  }
  return `${join(...data).toHex()} ${end} ${reader.isDone}`;
}

test("any bytes are a chunked body, the same for any division into pieces, or invalid", async () => {
  const bodies = await rounds(1_500, (prng) => {
    const body = oftenChanged(prng, chunkedBody(prng));
    const parsed = parseBody([body]);
    expect(parseBody(chunksOf(prng, body))).toBe(parsed);
    return parsed;
  });
  expect(bodies.filter((body) => body !== null).length).toBeGreaterThan(100);
});
