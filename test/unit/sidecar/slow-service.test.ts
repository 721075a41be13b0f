// Real `hedgerow serve` processes before a service whose requests take long, or call the cluster.
import { expect, test } from "bun:test";
import { createClient, type HedgerowClient } from "../../../src/client/index.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { bytes, service } from "./kit.ts";

const text = (data: Uint8Array) => new TextDecoder().decode(data);
const keyOf = ({ headers }: Request) => decodeURIComponent(headers.get("hedgerow-key") ?? "");

async function sidecar(folder: string, url: URL, ...flags: string[]) {
  const node = await serve(folder, ["--shards", "31", "--on-key", url.href, ...flags]);
  return { ...node, client: createClient({ addresses: node.url }) };
}

async function send(client: HedgerowClient, key: string, data: string, timeoutMs = 60_000) {
  return text((await client.sendToOwner({ key, data: bytes(data) }, { timeoutMs })).data);
}

test("if a sender disconnects, the service gets the key's next message only after its response", async () => {
  const events: string[] = [];
  const url = service(async (request) => {
    const message = await request.text();
    events.push(`begin ${message}`);
    if (message === "slow") await Bun.sleep(600);
    events.push(`end ${message}`);
    return new Response();
  });
  const { client } = await sidecar(await testFolder(), url);
  const sender = new AbortController();
  const slow = failureOf(client.sendToOwner({ key: "k", data: bytes("slow") }, sender));
  await until("the service works", () => events.length > 0);
  sender.abort();
  await slow;
  await send(client, "k", "next");
  expect(events).toEqual(["begin slow", "end slow", "begin next", "end next"]);
});

test("after --callback-grace the node closes a hung request, and the key's next message starts", async () => {
  const url = service(async (request) =>
    (await request.text()) === "hang" ? new Promise<never>(() => {}) : new Response("ok"),
  );
  const { client } = await sidecar(await testFolder(), url, "--callback-grace", "300ms");
  await send(client, "k", "first");
  expect(await failureOf(send(client, "k", "hang", 2_000))).toMatchObject({ code: "timeout" });
  expect(await send(client, "k", "next")).toBe("ok");
});

test("200 slow keys delay no other key, also if all are sent through another node", async () => {
  const release = Promise.withResolvers<void>();
  let hung = 0;
  const url = service(async (request) => {
    if ((await request.text()) === "hang") {
      hung++;
      await release.promise;
    }
    return new Response("ok");
  });
  const folder = await testFolder();
  const { client } = await sidecar(folder, url);
  const { peer } = await sidecar(folder, url);
  const keys: string[] = [];
  let tried = 0;
  await until("the second node owns 201 keys", async () => {
    const key = `key ${tried++}`;
    if ((await client.owner({ key })).owner === peer) keys.push(key);
    return keys.length > 200;
  });
  const [another = "", ...others] = keys;
  for (const key of keys) await send(client, key, "x"); // waits for the hand-over
  const slow = others.map((key) => send(client, key, "hang"));
  await until("the service has all slow messages", () => hung === slow.length);
  expect(await send(client, another, "x")).toBe("ok");
  release.resolve();
  await Promise.all(slow);
});

test("a service that passes hedgerow-callers on gets a cycle of its keys as an error", async () => {
  const next: Record<string, string> = { "caf\u00e9 & co": "b=1", "b=1": "caf\u00e9 & co" };
  const url = service((request) => {
    const headers = { "hedgerow-callers": request.headers.get("hedgerow-callers") ?? "" };
    return client.sendToOwner({ key: next[keyOf(request)] ?? "" }, { headers }).then(
      ({ data }) => new Response(text(data)),
      ({ code, message }) => new Response(`${code}: ${message}`),
    );
  });
  const { client }: { client: HedgerowClient } = await sidecar(await testFolder(), url);
  expect(await send(client, "b=1", "x", 5_000)).toMatch(
    /^conflict: .* cycle, "b=1" -> "caf\u00e9 & co" -> "b=1"/,
  );
  const malformed = client.sendToOwner({ key: "k" }, { headers: { "hedgerow-callers": "x" } });
  expect(await failureOf(malformed)).toMatchObject({ code: "invalid_argument" });
});
