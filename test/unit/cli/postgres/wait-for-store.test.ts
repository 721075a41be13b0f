import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "../../../../src/client/index.ts";
import { attach } from "../../../../src/client/node.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { ANY_PORTS, startProcess } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { until } from "../../../kit/wait.ts";

const WAITING = /waiting for the database.*\n/;
const LIBRARY = join(import.meta.dir, "../../../../src/index.ts");

/** Starts `serve` with the variable of the manifests. */
async function startServe(store: string, ...flags: string[]) {
  const http = `127.0.0.1:${freePort()}`;
  const argv = ["serve", ...ANY_PORTS, "--http-addr", http, "--lease", "60s", ...flags];
  const env = { HEDGEROW_STORE: store, HEDGEROW_WAIT_FOR_STORE: "true" };
  return { node: startProcess(argv, await testFolder(), env), url: `http://${http}` };
}

/** Starts a program with the library. */
async function startProgram(store: string) {
  const http = `127.0.0.1:${freePort()}`;
  const folder = await testFolder();
  const options = { store, http, address: "127.0.0.1:0", lease: "60s", waitForStore: true };
  const source = `import { Hedgerow } from ${JSON.stringify(LIBRARY)};
    await Hedgerow.start(${JSON.stringify(options)});`;
  await writeFile(join(folder, "main.ts"), source);
  return { node: startProcess(["main.ts"], folder, {}, [process.execPath]), url: `http://${http}` };
}

async function urlOf(database: string): Promise<string> {
  return `postgres://postgres@${(await sharedPostgres()).host}/${database}`;
}

async function createDatabase(name: string): Promise<void> {
  await (await sharedPostgres()).sql(`CREATE DATABASE ${name}`);
}

async function expectLiveAndUnready(url: string): Promise<void> {
  expect((await fetch(`${url}/livez`)).status).toBe(200);
  for (const path of ["/readyz", "/servingz"]) {
    const response = await fetch(url + path);
    expect(response.status).toBe(503);
    expect(await response.text()).toContain("waiting for its database");
  }
}

function untilReady(url: string): Promise<unknown> {
  return until("the node is ready", async () => (await fetch(`${url}/readyz`)).ok);
}

describeWithPostgres("a node that waits for its store", () => {
  test("during an outage it is live and unready, and afterwards a waiting process attaches", async () => {
    await createDatabase("wait_outage");
    await using relay = await TcpProxy.before((await sharedPostgres()).host);
    await relay.refuse();
    const store = `postgres://postgres@${relay.host}/wait_outage`;
    const { node, url } = await startServe(store, "--attach");
    await node.waitForOutput(/connecting to the database/);
    await expectLiveAndUnready(url);
    const [line] = await node.waitForOutput(WAITING);
    expect(line).toContain(relay.host);
    await expectLiveAndUnready(url);
    const status = createClient({ addresses: url, retries: 0, timeoutMs: 60_000 }).status({});
    await expect(status).rejects.toMatchObject({ code: "unavailable", retryDelayMs: 50 });
    await expect(attach(url, { waitMs: 1_000 })).rejects.toMatchObject({ code: "unavailable" });

    const [attached] = await Promise.all([attach(url), relay.accept()]);
    atEnd(() => attached.close());
    await untilReady(url);
    await attached.put("key", "value");
  });

  test("if the database refuses a program, the program logs why, and starts after the repair", async () => {
    const { node, url } = await startProgram(await urlOf("wait_repair"));
    const [line] = await node.waitForOutput(WAITING);
    expect(line).toContain("does not exist");
    await expectLiveAndUnready(url);
    const doctor = await cli(["doctor", "--http-addr", new URL(url).host, "--store", "none"]);
    expect(doctor.stdout.match(/^FAIL.*/gm)).toEqual([
      expect.stringContaining("waiting for its database"),
    ]);
    await createDatabase("wait_repair");
    await untilReady(url);
  });

  test.each([
    ["serve with 0", startServe, 0],
    ["a program by that signal", startProgram, null],
  ])("SIGTERM ends %s", async (_, start, code) => {
    const { node } = await start(await urlOf("wait_never"));
    await node.waitForOutput(WAITING);
    node.child.kill("SIGTERM");
    expect(await node.ended()).toBe(code);
  });

  test("a peer port in use still ends it", async () => {
    await createDatabase("wait_port");
    const { host } = await sharedPostgres();
    const { node } = await startServe(await urlOf("wait_port"), "--peer-addr", host);
    expect([await node.ended(), node.stderr]).toEqual([1, expect.stringContaining("is in use")]);
  });
});
