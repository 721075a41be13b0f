import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "../../../src/client/index.ts";
import { createClientApi } from "../../../src/http/api/client-api.ts";
import type { HttpListener } from "../../../src/http/listener.ts";
import { Hedgerow, memoryNetwork, type OwnedKey } from "../../../src/index.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { parseExposition, sampleOf } from "../../kit/observe/exposition.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { appFor, serveApp } from "../../kit/http/serve-node.ts";
import { STALL_PROOF } from "../../kit/started.ts";

const folder = mkdtempSync(join(tmpdir(), "hedgerow-http-owners-"));
const network = memoryNetwork();
const nodes: Hedgerow[] = [];
const listeners: HttpListener[] = [];
const keys = [..."abcdefghij"];

const text = (bytes: Uint8Array | undefined) => new TextDecoder().decode(bytes);
const url = (node: number) => `http://${listeners[node]?.address}`;

async function start(shards?: number, state?: "viewer"): Promise<Hedgerow> {
  const store = `sqlite:${join(folder, `${shards}.db`)}`;
  const onKey = (data: Uint8Array, { key, token }: OwnedKey) => `${key} ${token} ${text(data)}`;
  const options = {
    ...STALL_PROOF,
    store,
    network,
    shards,
    state,
    ...(shards !== undefined && { onKey }),
  };
  const node = await Hedgerow.start(options);
  const api = createClientApi(node, systemClock(), undefined, node.core);
  nodes.push(node);
  listeners.push(serveApp(appFor(node, { api })));
  return node;
}

beforeAll(async () => {
  for (const shards of [251, 251, undefined]) await start(shards);
  await until("both own keys", () =>
    nodes.slice(0, 2).every((node) => keys.some((key) => node.owned(key) !== null)),
  );
});

afterAll(async () => {
  await Promise.all(listeners.map((listener) => listener.stop()));
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(folder, { recursive: true });
});

/** Index of the key's owner, and its claim. */
function ownerOf(key: string): { owner: number; claim: OwnedKey } {
  const claims = nodes.slice(0, 2).map((node) => node.owned(key)); // the third has no shards
  const owner = claims.findIndex((claim) => claim !== null);
  return { owner, claim: claims[owner] as OwnedKey };
}

test("a client at any node reaches the key's owner, and gets the name of its lock", async () => {
  for (const key of keys) {
    const { owner, claim } = ownerOf(key);
    const { name, token } = claim;
    for (const asked of [0, 1]) {
      const client = createClient({ addresses: url(asked) });
      const { data } = await client.sendToOwner({ key, data: new TextEncoder().encode("hello") });
      expect(text(data)).toBe(`${key} ${token} hello`);
      const found = await client.owner({ key });
      expect(found).toMatchObject({ owner: nodes[owner]?.address, lock: name, shards: 251 });
      expect(found.token).toBe(asked === owner ? token : "");
      expect(nodes.map(({ address }) => address)).toContain(found.maglevOwner);
    }
  }
});

test("the command line sends to the owner and shows it", async () => {
  const [key = ""] = keys;
  const { owner, claim } = ownerOf(key);
  const { name, token } = claim;
  const run = (...argv: string[]) => cli([...argv, "--server", url(owner)]);
  expect((await run("send", "hello", "--key", key)).stdout).toBe(`${key} ${token} hello\n`);
  expect((await run("owner", key)).stdout).toBe(`${nodes[owner]?.address}\n`);
  const explained = (await run("owner", key, "--explain")).stdout;
  expect(explained).toContain(`lock     ${name}\n`);
  expect(explained).toContain(`token    ${token}\n`);
  expect(JSON.parse((await run("owner", key, "--json")).stdout)).toMatchObject({ lock: name });
  expect((await run("send", "hello", "--key", "")).stderr).toContain("give a key");
});

test("metrics have the number of shards per node, and the messages to owners", async () => {
  const pages = await Promise.all(nodes.slice(0, 2).map((node) => node.metrics()));
  const exposed = pages.map(parseExposition);
  const held = exposed.map((metrics) => sampleOf(metrics, "hedgerow_shards_held"));
  expect(held.every((shards) => shards > 0)).toBe(true);
  expect(held.reduce((sum, shards) => sum + shards)).toBe(251);
  const sent = exposed.map((metrics) =>
    sampleOf(metrics, "hedgerow_calls_total", '{call="send_to_owner",code="ok"}'),
  );
  expect(Math.min(...sent)).toBeGreaterThanOrEqual(keys.length);
});

test("a key without an owner has no token to explain", async () => {
  await start(31, "viewer");
  const { stdout } = await cli(["owner", "a", "--explain", "--server", url(nodes.length - 1)]);
  expect(stdout).toContain("owner    none yet\n");
  expect(stdout).not.toContain("token");
});

test("a node without shards explains how to enable owners", async () => {
  const client = createClient({ addresses: url(2) });
  const error = {
    code: "not_supported",
    message: expect.stringContaining("start all nodes with the option shards"),
  };
  expect(await failureOf(client.owner({ key: "k" }))).toMatchObject(error);
  expect(await failureOf(client.sendToOwner({ key: "k" }))).toMatchObject(error);
});
