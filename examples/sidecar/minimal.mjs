// Checks the signatures of callbacks, and replies. Needs the node and the file callback.key of docs/guide/sidecar.md.
import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

const [key] = readFileSync("callback.key", "utf8").trim().split(/\s+/);
/** @type {(data: string | Buffer) => Buffer} */
const sha256 = (data) => createHash("sha256").update(data).digest();

/**
 * @param {import("node:http").IncomingMessage} request
 * @param {Buffer} body
 * @returns {boolean}
 */
function isSigned(request, body) {
  const { method, url, headers } = request;
  const { "hedgerow-signature": signatures = "", ...others } = headers;
  const names = Object.keys(others).filter((name) => name.startsWith("hedgerow-"));
  const lines = names.map((name) => `${name}:${headers[name]}`).sort();
  const text = [method, url, ...lines, sha256(body).toString("hex")].join("\n");
  const expected = sha256(`v1=${createHmac("sha256", key).update(text).digest("hex")}`);
  const isRecent = Math.abs(Date.now() / 1000 - Number(headers["hedgerow-timestamp"])) <= 300;
  return (
    isRecent &&
    String(signatures)
      .split(",")
      .some((one) => timingSafeEqual(sha256(one), expected))
  );
}

createServer(async (request, response) => {
  const body = await buffer(request).catch(() => null);
  if (!body || !isSigned(request, body)) return response.writeHead(401).end("wrong signature");
  response.end(`${request.headers["hedgerow-kind"]}: ${body.length} bytes`);
}).listen(3000, "127.0.0.1");
