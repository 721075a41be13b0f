import { afterAll, beforeAll, expect } from "bun:test";
import { CLIENT_METHODS } from "../../src/rpc/client-services.ts";
import { envelope } from "../../src/rpc/envelopes.ts";
import { errorFromResponse } from "../../src/rpc/errors.ts";
import { until } from "../kit/wait.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../simulation/timeout.ts";
import { mutate, randomBytes } from "./kit/bytes.ts";
import { hostileBytes, hostileJson, type Plausible } from "./kit/messages.ts";
import { PATIENT, RealNode } from "./kit/real-node.ts";
import { hostileRequest } from "./kit/requests.ts";
import { rounds, test } from "./kit/rounds.ts";
import { text } from "./kit/texts.ts";

const URL = "http://127.0.0.1:9090";
/** Time after which the client disconnects, since some calls wait for a lock or a version. */
const CALL_MS = 30;
const PLAUSIBLE: Plausible = {
  key: ["key", "other"],
  id: ["", "id"],
  if_version: ["", "id"],
  version: ["", "id", "-", "-@1"],
  prefix: ["", "k", "key"],
  deletes: ["key", "gone"],
  cursor: ["", "1", "9007199254740991", "1.1.0.a2V5"],
  page_token: ["", "1.1.0.a2V5"],
  name: ["name", "another"],
  owner: ["owner", ""],
  limit: [0, 1, 2, -1],
  lease_ms: [0, 1_000],
  token: ["1", "1700000000000000"],
  from_id: ["", "id"],
  handle: ["hedgerow-spill:1", "hedgerow-spill:2", "hedgerow-spill:1@127.0.0.1:1"],
  store: ["name", "hedgerow-spill:1"],
  writer: [0, 1],
  first: [0, 1],
  only_send_to: ["127.0.0.1:1"],
};
/** Media types of clients that read no plain text. */
const MACHINE_TYPES = /\bapplication\/(json|proto|grpc|connect)/i;
const JSON_TYPES = ["application/json", "application/json", "application/connect+json"];

let real: RealNode;
beforeAll(async () => {
  // The last test waits until the locks that requests have taken expire.
  real = await RealNode.start(undefined, { lease: "2s" });
}, STEPPED_TEST_TIMEOUT_MS);
afterAll(() => real[Symbol.asyncDispose](), STEPPED_TEST_TIMEOUT_MS);

interface Answer {
  /** 0: there was no response in time. */
  readonly status: number;
  readonly headers: Headers;
  readonly body: Uint8Array;
}

/** Returns the part of the response that arrives in time. Then the client disconnects. */
async function ask(request: Request, timeoutMs: number): Promise<Answer> {
  const leave = new AbortController();
  const left = new Promise<null>((resolve) =>
    leave.signal.addEventListener("abort", () => resolve(null)),
  );
  const timer = setTimeout(() => leave.abort(), timeoutMs);
  const asked = real.ask(new Request(request, { signal: leave.signal }));
  const response = await Promise.race([asked, left]);
  const { status = 0, headers = new Headers() } = response ?? {};
  const reader = response?.body?.getReader();
  const chunks: Uint8Array[] = [];
  for (;;) {
    const next = await Promise.race([reader?.read(), left]);
    if (next == null || next.done) break;
    chunks.push(next.value);
  }
  clearTimeout(timer);
  await reader?.cancel();
  return { status, headers, body: Buffer.concat(chunks) };
}

/** Fails if the response or the log reports a defect of the node. */
function expectNoDefect(what: string, { status, body }: Answer): void {
  const text = Buffer.from(body).toString("latin1");
  const isFailure = [500, 502].includes(status);
  const defects = real.logger.lines.splice(0).filter((line) => line.startsWith("handler failed"));
  const isMalformed = /parse%20binary/.test(text); // gRPC reports unreadable messages as internal
  const isInternal = !isMalformed && /internal|grpc-status: (2|13)/i.test(text);
  if (isFailure || isInternal || defects.length > 0) {
    throw new Error(`${what}: ${status} ${text.slice(0, 500)} ${defects.join()}`);
  }
}

test("any request to any method of the client API gets a response, and errors name the client's fault", async () => {
  const failed = new Set<string>();
  await rounds(60, async (prng) => {
    for (const method of Object.values(CLIENT_METHODS)) {
      const types = prng.chance(0.5) ? JSON_TYPES : undefined;
      const hostile = types !== undefined || prng.chance(0.5) ? hostileJson : hostileBytes;
      const message = hostile(prng, method.input, PLAUSIBLE);
      const body = prng.chance(0.5) ? envelope(message) : message;
      const query = prng.chance(0.1) ? `?${encodeURIComponent(text(prng).toWellFormed())}` : "";
      const url = `${URL}/${method.parent.typeName}/${method.name}${query}`;
      const request = hostileRequest(prng, url, body, types);
      if (!request.headers.has("connect-timeout-ms"))
        request.headers.set("connect-timeout-ms", "20");
      const answer = await ask(request, CALL_MS);
      expectNoDefect(method.name, answer);
      if (answer.status >= 400) failed.add(method.name);
      if (answer.status !== 200 && answer.headers.get("content-type") === "application/json") {
        errorFromResponse(answer.status, answer.headers, answer.body);
      }
    }
  });
  expect([...failed].sort()).toEqual(
    Object.values(CLIENT_METHODS)
      .map(({ name }) => name)
      .sort(),
  );
});

test("any body to a demo endpoint, and any path, gets plain text, or the format that the program accepts", async () => {
  const paths = ["/put", "/get", "/send", "/broadcast", "/", "/livez", "/readyz", "/metrics", "/x"];
  const statuses = await rounds(400, async (prng) => {
    const given = prng.pick([text(prng), `key ${text(prng)}`, "key value"]);
    const body = prng.chance(0.3) ? randomBytes(prng, 100) : new Uint8Array(Buffer.from(given));
    const query = encodeURIComponent(text(prng).toWellFormed()).slice(0, 2_000);
    const path = prng.chance(0.1) ? `/${query}` : prng.pick(paths);
    const changed = prng.chance(0.2) ? mutate(prng, body) : body;
    const request = hostileRequest(prng, `${URL}${path}?name=${query}`, changed);
    const answer = await ask(request, PATIENT.timeoutMs);
    expectNoDefect(path, answer);
    const types = ["content-type", "accept"].map((name) => request.headers.get(name) ?? "");
    if (!types.some((type) => MACHINE_TYPES.test(type))) {
      expect(answer.headers.get("content-type")).toStartWith("text/plain");
    }
    return answer.status;
  });
  expect(statuses).toEqual(expect.arrayContaining([200, 400, 404]));
});

test("after these requests the node leads, serves, and holds no lock for disconnected clients", async () => {
  const { node } = real;
  await node.put("after", "value", PATIENT);
  expect((await node.get("after", PATIENT))[0]?.value).toBe("value");
  expect(new TextDecoder().decode(await node.send("hello", PATIENT))).toBe("hello");
  const isFree = async () => {
    const lock = await node
      .lock("name")
      .tryAcquire()
      .catch(() => null);
    await lock?.release();
    return lock !== null;
  };
  await until("the lock is free", isFree);
});
