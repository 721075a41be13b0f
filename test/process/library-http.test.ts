// The library's option `http`, in real processes.
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "../../src/client/index.ts";
import { Hedgerow, type HedgerowOptions } from "../../src/index.ts";
import { atEnd } from "../kit/at-end.ts";
import { Process, testFolder } from "../kit/cli/process-kit.ts";
import { freePort } from "../kit/ports.ts";
import { start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

const POD = join(import.meta.dir, "children/http-pod.ts");
const TOKENS = { rw: "rw-0123456789abcdef", ro: "ro-0123456789abcdef" };
const ANY_PORT = "127.0.0.1:0";

interface Started {
  readonly url: string;
  readonly address: string;
  /** The loaded modules of src/http and of its router. */
  readonly modules: readonly string[];
}

function spawnPod(folder: string, options: HedgerowOptions): Process {
  const pod = new Process([POD, JSON.stringify(options)], folder, {}, [process.execPath]);
  atEnd(async () => {
    pod.child.kill("SIGKILL");
    await pod.ended();
  });
  return pod;
}

async function startPod(folder: string, options: HedgerowOptions) {
  const pod = spawnPod(folder, options);
  await until("the start", () => pod.stdout.endsWith("\n") || pod.child.exitCode !== null);
  expect(pod.stderr).toBe("");
  return { pod, ...(JSON.parse(pod.stdout) as Started) };
}

async function ask(url: string, headers: Record<string, string> = {}, body?: string) {
  const response = await fetch(url, { headers, ...(body && { method: "POST", body }) });
  return `${response.status} ${await response.text()}`;
}

/** Options of a node in this process. */
const localOptions = async () => ({
  store: `sqlite:${join(await testFolder(), "hedgerow.db")}`,
  address: ANY_PORT,
  lease: "60s",
});

test("a pod with http serves probes, metrics, the dashboard, clients and the command line", async () => {
  const folder = await testFolder();
  const { url, address, modules } = await startPod(folder, { http: ANY_PORT });
  await until("readiness", async () => (await ask(`${url}/readyz`)) === "200 ok\n");
  expect(await ask(`${url}/livez`)).toBe("200 ok\n");
  expect(await ask(`${url}/`, { accept: "text/html" })).toContain("<title>Hedgerow</title>");
  const client = createClient({ addresses: [url] });
  const { data } = await client.send({ data: new Uint8Array(1) });
  expect(new TextDecoder().decode(data)).toBe("the program's reply");
  expect(await ask(`${url}/metrics`)).toContain("\nhedgerow_is_leader 1\n");
  const command = new Process(["leader", "--server", url], folder);
  expect([await command.ended(), command.stdout]).toEqual([0, expect.stringContaining(address)]);
  expect(modules).not.toEqual([]); // control of the next test
});

test("a pod with the default logger prints each operator's call with the caller's address", async () => {
  const { pod, url } = await startPod(await testFolder(), { http: ANY_PORT });
  await until("readiness", async () => (await ask(`${url}/readyz`)) === "200 ok\n");
  const client = createClient({ addresses: [url] });
  const calls = {
    "to revoke a lock": () => client.revokeLock({ name: "missing" }),
    "to revoke a permit": () => client.revokePermit({ name: "missing", owner: "a" }),
    "the leader to step down": () => client.stepDown({}),
    "to run a schedule": () => client.runSchedule({ name: "missing" }),
    "to pause a schedule": () => client.pauseSchedule({ name: "missing" }),
    "to resume a schedule": () => client.resumeSchedule({ name: "missing" }),
    "to delete a schedule": () => client.deleteSchedule({ name: "missing" }),
  };
  for (const [action, call] of Object.entries(calls)) {
    await expect(call()).rejects.toThrow(/see `hedgerow locks`|no other member|no schedule/);
    const line = new RegExp(`a client asks ${action}.*caller\\W+127\\.0\\.0\\.1`);
    await until(`the log has the call ${action}`, () => line.test(pod.stderr));
  }
});

test("a pod without http loads none of the listener's modules", async () => {
  expect(await startPod(await testFolder(), {})).toMatchObject({ url: null, modules: [] });
});

test("with tokens and host names the listener refuses others, and its errors name the options", async () => {
  const tokenFile = join(await testFolder(), "tokens");
  await writeFile(tokenFile, `rw ${TOKENS.rw}\nro ${TOKENS.ro}\n`, { mode: 0o600 });
  const corsOrigins = ["https://app.example"];
  const http = { listen: ANY_PORT, tokenFile, hosts: ["Orders.shop"], corsOrigins };
  const { httpUrl } = await start({ ...(await localOptions()), http });
  const put = (token: string, headers = {}) =>
    ask(`${httpUrl}/put`, { authorization: `Bearer ${token}`, ...headers }, "k v");
  expect(await ask(`${httpUrl}/livez`)).toStartWith("200");
  expect(await ask(`${httpUrl}/metrics`)).toStartWith("401");
  expect(await put(TOKENS.ro)).toStartWith("403");
  expect(await put(TOKENS.rw, { host: "orders.shop", origin: corsOrigins[0] })).toStartWith("200");
  expect(await put(TOKENS.rw, { host: "other.shop" })).toMatch(/^421 .*option http\.hosts/);
  expect(await put(TOKENS.rw, { origin: "https://other.example" })).toMatch(/^403 .*corsOrigins/);
  await writeFile(tokenFile, `ro ${TOKENS.ro}\n`);
  await until("the token is removed", async () => (await put(TOKENS.rw)).startsWith("401"));
});

test.each<[unknown, string]>([
  [":9090", "http: other machines can reach this address: give { listen, tokenFile }"],
  [{ listen: "0.0.0.0:9090", tokenFile: "" }, "http: other machines can reach this address"],
  [{ listen: ANY_PORT, open: true, tokenFile: "t" }, "http: open: true admits clients without"],
  ["9090", "http.listen: give host:port"],
  [9090, "http: give host:port, or { listen }"],
  [{}, "http.listen: give host:port"],
  [{ listen: ANY_PORT, token: "t" }, 'http: Unrecognized key: "token"'],
  [{ listen: ANY_PORT, hosts: ["a:80"] }, "http.hosts: give host names without a port"],
  [{ listen: ANY_PORT, trustedProxies: ["a"] }, "http.trustedProxies: give addresses or networks"],
  [{ listen: ANY_PORT, tokenFile: "/missing" }, "http.tokenFile /missing cannot be read"],
  [{ listen: ANY_PORT, tls: { cert: "/missing", key: "/missing" } }, "http.tls."],
])("http: %j is refused", async (http, message) => {
  const options = { ...(await localOptions()), http } as HedgerowOptions;
  await expect(Hedgerow.start(options)).rejects.toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining(message),
  });
});

test("if the port is in use, the pod ends with the fix, before it opens its database", async () => {
  await using other = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
  const folder = await testFolder();
  const pod = spawnPod(folder, { http: `127.0.0.1:${other.port}` });
  expect(await pod.ended()).toBe(1);
  expect(pod.stderr).toContain(`http 127.0.0.1:${other.port}: port ${other.port} is in use: stop`);
  expect(existsSync(join(folder, "hedgerow.db"))).toBe(false);
});

test("after a failed start and after a stop the port is free", async () => {
  const options = { ...(await localOptions()), http: `127.0.0.1:${freePort()}` };
  await expect(Hedgerow.start({ ...options, address: options.http })).rejects.toThrow("in use");
  const node = await Hedgerow.start(options);
  await Promise.all([node.stop(), node.stop()]);
  await expect(node.get("k")).rejects.toMatchObject({ code: "stopped" });
  expect((await start(options)).httpUrl).toBe(`http://${options.http}`);
});

test("at a pod's SIGTERM, no put of a client with two addresses fails", async () => {
  const folder = await testFolder();
  const { pod, url } = await startPod(folder, { http: ANY_PORT });
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const other = await start({ store, address: ANY_PORT, http: ANY_PORT, lease: "60s" });
  const client = createClient({ addresses: [url, other.httpUrl ?? ""], timeoutMs: 60_000 });
  await client.put({ key: "k", value: "before" });
  pod.child.kill("SIGTERM");
  while (pod.child.signalCode === null) await client.put({ key: "k", value: "meanwhile" });
  await pod.ended();
  expect([pod.child.signalCode, pod.stderr]).toEqual(["SIGTERM", ""]);
});
