// Today's clients share requests. Where a node or proxy refuses those, concurrent calls must end as single calls do.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BatchProxy } from "../../interop/client-trial/batch-proxy.ts";
import { batchedCallOf } from "../../interop/client-trial/bursts.ts";
import { DriverProcess } from "../../interop/client-trial/driver-process.ts";
import { DRIVERS } from "../../interop/client-trial/drivers.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { LONG } from "../../kit/long.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { buildDrivers, type DriverCommand, releasedDrivers } from "./drivers.ts";

const TIMEOUT_MS = 300_000;
const PROGRAM = join(import.meta.dir, "../../../src/main.ts");
const CALL_MS = 60_000;
const TOKENS = { rw: "w".repeat(32), ro: "r".repeat(32) } as const;
const CALLS = 16;
/** Calls that come while a response is on its way queue in the client. */
const RESPONSE_DELAY_MS = 10;

type Access = keyof typeof TOKENS;

/** The calls by which the proxy recognizes each kind of batch. */
const BATCHED = {
  reads: ["Get"],
  writes: ["Put", "Transact"],
  claims: ["AcquireSemaphore", "ReleaseSemaphore", "AcquireLock", "ReleaseLock"],
} as const;

/** A driver's methods, each with its kind of batch and its request for a new name. */
const METHODS = {
  Put: {
    kind: "writes",
    requestOf: (key: string) => ({ key, id: key, value: key, ifVersion: "" }),
  },
  Transact: {
    kind: "writes",
    requestOf: (key: string) => ({
      id: key,
      conditions: [],
      puts: [{ key, value: key }],
      deletes: [],
    }),
  },
  Get: { kind: "reads", requestOf: () => ({ key: "stored", limit: "0" }) },
  // At 3ca1cb9 the client for Node holds permits by streams, so the locks must try the batch.
  Lock: { kind: "claims", requestOf: (name: string) => ({ name }) },
  Permit: { kind: "claims", requestOf: (name: string) => ({ name }) },
} as const;
type Method = keyof typeof METHODS;

let currentDrivers: DriverCommand[] = [];
let builds = "";

beforeAll(async () => {
  builds = await mkdtemp(join(tmpdir(), "hedgerow-drivers-"));
  currentDrivers = await buildDrivers(DRIVERS, builds);
}, TIMEOUT_MS);
afterAll(() => rm(builds, { recursive: true, force: true }));

/** Starts a node that wants tokens, and has the key `stored`. Returns its host:port. */
async function serveWithTokens(folder: string, program: string): Promise<string> {
  const tokens = join(folder, "tokens");
  await writeFile(tokens, `rw ${TOKENS.rw}\nro ${TOKENS.ro}\n`, { mode: 0o600 });
  const flags = ["--client-token-file", tokens];
  const { url } = await serve(folder, flags, [process.execPath, program]);
  const { ok } = await fetch(`${url}/hedgerow.v1.HedgerowService/Put`, {
    method: "POST",
    headers: { "content-type": "application/json", authorization: `Bearer ${TOKENS.rw}` },
    body: JSON.stringify({ key: "stored", value: "its value" }),
  });
  expect(ok).toBe(true);
  return new URL(url).host;
}

/** Returns the distinct outcomes of each method's calls. The first is alone, and for the others the client tries a batch. */
async function outcomesOf(
  [name, program]: DriverCommand,
  host: string,
  access: Access,
): Promise<Record<string, string>> {
  await using proxy = await TcpProxy.before(host);
  proxy.responseDelayMs = RESPONSE_DELAY_MS;
  const command = ["env", `DRIVER_TOKEN=${TOKENS[access]}`, ...program];
  await using driver = new DriverProcess(command, "a", [proxy]);
  const call = async (method: Method): Promise<string> => {
    const request = METHODS[method].requestOf(crypto.randomUUID());
    const answer = await driver.call<{ entries?: { value: string }[] }>(method, request, CALL_MS);
    return answer.ok ? (answer.value.entries?.[0]?.value ?? "ok") : answer.code;
  };
  const tried = new Set<string>();
  for (const [kind, methods] of Object.entries(BATCHED)) {
    const batches = methods.map((method) => proxy.nextRequest(batchedCallOf(method)));
    void Promise.race(batches).then(() => tried.add(kind));
  }
  const outcomes: Record<string, string> = {};
  for (const method of Object.keys(METHODS) as Method[]) {
    const seen = new Set([await call(method)]);
    // A slow machine may start the calls so far apart that each one travels alone.
    await until(`${name} sends a batch with ${method}`, async () => {
      for (const outcome of await Promise.all(Array.from({ length: CALLS }, () => call(method))))
        seen.add(outcome);
      return tried.has(METHODS[method].kind);
    });
    outcomes[method] = [...seen].join();
  }
  return outcomes;
}

async function expectOutcomes(host: string, drivers = currentDrivers): Promise<void> {
  const expected: Record<Access, Record<Method, string>> = {
    rw: {
      Get: "its value",
      Put: "ok",
      Transact: "ok",
      Permit: "ok",
      Lock: "ok",
    },
    ro: {
      Get: "its value",
      Put: "forbidden",
      Transact: "forbidden",
      Permit: "forbidden",
      Lock: "forbidden",
    },
  };
  const check = async (driver: DriverCommand): Promise<void> => {
    const [name] = driver;
    for (const access of ["rw", "ro"] as const)
      expect(await outcomesOf(driver, host, access), `${name}, ${access}`).toEqual(
        expected[access],
      );
  };
  await Promise.all(drivers.map(check));
}

test.each([LAST_RELEASE])(
  "at a node of $name, concurrent calls of each client end as single calls do, also with a read-only token",
  async (release) => {
    const folder = await temporaryFolder();
    const host = await serveWithTokens(folder, await release.extract(join(folder, "released")));
    await expectOutcomes(host);
  },
  TIMEOUT_MS,
);

test.each([LAST_RELEASE])(
  "at a current node, concurrent calls of each client of $name succeed, and a read-only token only reads",
  async (release) => {
    const folder = await temporaryFolder();
    const drivers = await releasedDrivers(release, "client-trial", folder);
    await expectOutcomes(await serveWithTokens(folder, PROGRAM), drivers);
  },
  TIMEOUT_MS,
);

const PROXIES: [string, number | null][] = [
  ["refuses batches with 404", 404],
  ["refuses batches with 413", 413],
  ["passes batches", null],
];

test.each(LONG ? PROXIES : PROXIES.slice(0, 1))(
  "behind a proxy that %s, concurrent calls of each client end as single calls do, also with a read-only token",
  async (_, status) => {
    await using proxy = await BatchProxy.before(
      await serveWithTokens(await temporaryFolder(), PROGRAM),
    );
    proxy.refuse = ({ isBatch }) => (isBatch ? status : null);
    await expectOutcomes(proxy.host);
  },
  TIMEOUT_MS,
);
