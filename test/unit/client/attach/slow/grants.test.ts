import { expect, test } from "bun:test";
import type { LeaderTerm } from "../../../../../src/api/leader.ts";
import { attach, createClient } from "../../../../../src/client/node.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { serve } from "../../../../kit/cli/serve-kit.ts";
import { expectCode } from "../../../../kit/errors.ts";
import { freePort } from "../../../../kit/ports.ts";
import { TcpProxy } from "../../../../kit/tcp-proxy.ts";
import { until } from "../../../../kit/wait.ts";
import { NOBODY } from "../../client-kit.ts";
import { RecordingProxy } from "../../sharing/recording-proxy.ts";
import { ATTACH, attachTo, serveAlone } from "./attach-kit.ts";

test.each<[string, unknown, unknown]>([
  ["takes several addresses: give only the URL of the node beside", [NOBODY, NOBODY], {}],
  ["takes several addresses: give only the URL", [NOBODY, NOBODY], { onSend() {} }],
  ["the address is an array: give a URL", [9090], {}],
  ["addresses is empty", [], {}],
  ["is not a URL", "127.0.0.1:9090", {}],
  ['attach: no option "onkey": there are onSend,', NOBODY, { onkey() {} }],
  ['attach: no option "addresses"', NOBODY, { addresses: [NOBODY] }],
  ["attach: onKey is a string: give a function", NOBODY, { onKey: NOBODY }],
])("misuse fails with %p", async (said, address, options) => {
  const { message } = await expectCode(
    attach(address as string, options as object),
    "invalid_argument",
  );
  expect(message).toContain(said);
});

test("the wait for a node ends after waitMs, and at its signal", async () => {
  await expectCode(attachTo(NOBODY, { waitMs: 100 }), "unavailable");
  await expectCode(attachTo(NOBODY, { signal: AbortSignal.timeout(50) }), "canceled");
});

test("a node without the flag names the flag", async () => {
  const { url } = await serveAlone([]);
  expect((await expectCode(attachTo(url), "not_supported")).message).toContain("--attach");
});

test("without a store a process has members and a sharder, and other work names the missing flag", async () => {
  const flags = ["--attach", "--store", "none", "--tls", "none"];
  const first = await serveAlone(flags);
  await expectCode(attachTo(first.url, { onSend: () => "" }), "not_supported");
  await expectCode(attachTo(first.url, { onKey: () => "" }), "not_supported");
  const node = await attachTo(first.url);
  expect(() => node.whileLeader(() => {})).toThrow("--store");
  expect(() => node.whileOwner("k", () => {})).toThrow("--shards");
  expect([node.address, node.name, node.leader]).toEqual([first.peer, first.peer, null]);
  expect(node.members()).toEqual(await node.listMembers());
  await expectCode(node.sharder.lookup("k", 2), "not_enough_nodes");

  let seen: string[] = [];
  node.observe((members) => (seen = members.map(({ address }) => address)), {
    participantsOnly: true,
  });
  const second = await serveAlone([...flags, "--join", first.peer]);
  await until("the observer sees both", () => seen.length === 2);
  const owners = await node.sharder.lookup("k", 2);
  expect(owners.map(({ address }) => address).sort()).toEqual([first.peer, second.peer].sort());
  expect([await node.sharder.owner("k")]).toEqual(owners.slice(0, 1));
});

test("two processes agree with their nodes on the owner and the lock of each key", async () => {
  const folder = await testFolder();
  const served = [await serve(folder, ATTACH), await serve(folder, ATTACH)];
  const nodes = await Promise.all(served.map(({ url }) => attachTo(url, { onKey: () => "" })));
  const keys = Array.from({ length: 100 }, (_, i) => `${"é-".repeat(i)}${i}`);
  const ownersOf = (key: string) => nodes.filter((node) => node.owned(key) !== null);
  await until("each key is at its one owner", async () => {
    const named = await Promise.all(keys.map((key) => nodes[0]?.ownerOf(key)));
    const held = keys.map((key) =>
      ownersOf(key)
        .map(({ address }) => address)
        .join(),
    );
    return new Set(held).size === 2 && named.every((owner, i) => owner?.address === held[i]);
  });
  const client = createClient({ addresses: served.map(({ url }) => url) });
  for (const key of keys) {
    const [owner] = ownersOf(key);
    const fence = owner?.owned(key) ?? undefined;
    expect(fence?.name).toBe((await client.owner({ key })).lock);
    await owner?.put(key, "written", { fence });
  }
});

test("a standby takes over when the active process closes, and the former fences are refused", async () => {
  // The lease outlasts the test, so only the close can end a term.
  const { url, peer } = await serveAlone([...ATTACH, "--lease", "60s"]);
  const terms: LeaderTerm[] = [];
  const attachLeader = async () => {
    const node = await attachTo(url, { onKey: () => "" });
    node.whileLeader((term) => terms.push(term));
    return node;
  };
  const active = await attachLeader();
  const owned = await until("it owns the key", () => active.owned("k"));
  const term = await until("it leads", () => terms[0]);
  await active.put("k", "by the leader", { fence: term });
  const standby = await attachLeader();
  expect([standby.isLeader, standby.owned("k"), standby.leader]).toEqual([false, null, peer]);

  await active.close();
  expect([active.isLeader, owned.signal.aborted, owned.heldForMs]).toEqual([false, true, 0]);
  expect(() => active.whileLeader(() => {})).toThrow("closed");
  await until("the standby has both", () => standby.isLeader && standby.owned("k"));
  for (const fence of [term, owned])
    await expectCode(standby.put("k", "late", { fence }), "fenced");
  await standby.put("k", "by the next leader", { fence: terms[1] as LeaderTerm });
});

test("tasks that have returned are signaled when their node crashes", async () => {
  const { url, process } = await serveAlone([...ATTACH, "--lease", "2s"]);
  const node = await attachTo(url);
  let working = 0;
  const task = ({ signal }: { signal: AbortSignal }) => {
    working++;
    signal.addEventListener("abort", () => working--);
  };
  node.whileLeader(task);
  node.whileOwner("k", task);
  await until("both have begun their work", () => working === 2);
  process.child.kill("SIGKILL");
  await until("it has neither", () => !node.isLeader && node.owned("k") === null);
  expect(working).toBe(0);
});

test("behind a silent proxy a process loses its grants before a standby gets them, and returns", async () => {
  const { url } = await serveAlone([...ATTACH, "--lease", "2s"]);
  const proxy = await TcpProxy.before(new URL(url).host);
  atEnd(() => proxy.refuse());
  const cut = await attachTo(`http://${proxy.host}`, { onSend: () => "", onKey: () => "" });
  await until("it has both", () => cut.isLeader && cut.owned("k"));
  const standby = await attachTo(url);
  const overlaps: boolean[] = [];
  standby.whileLeader(() => overlaps.push(cut.isLeader));
  standby.whileOwner("k", () => overlaps.push(cut.owned("k") !== null));
  proxy.blackHole();
  await until("the standby has both", () => overlaps.length === 2);
  expect(overlaps).toEqual([false, false]);
  proxy.heal();
  proxy.breakAll();
  await standby.close();
  await until("it has both again", () => cut.isLeader && cut.owned("k"));
});

test("a process waits for its node, and its task runs again after the node's crash", async () => {
  const [folder, address] = [await testFolder(), `127.0.0.1:${freePort()}`];
  const start = () => serve(folder, [...ATTACH, "--http-addr", address, "--lease", "2s"]);
  let gaps = 0;
  const [node, first] = await Promise.all([
    attachTo(`http://${address}`, { onGap: () => gaps++ }),
    start(),
  ]);
  const tokens: bigint[] = [];
  node.whileOwner("k", ({ token }) => tokens.push(BigInt(token)));
  await until("the first run", () => tokens.length === 1);
  first.process.child.kill("SIGKILL");
  await first.process.ended();
  const second = await start();
  await until("the second run", () => tokens.length === 2);
  expect(tokens[1]).toBeGreaterThan(tokens[0] as bigint);
  expect([node.address, gaps]).toEqual([second.peer, 2]);
});

test("a stopping node serves the last write of a task", async () => {
  const { url, process } = await serveAlone();
  const node = await attachTo(url);
  const written = Promise.withResolvers<unknown>();
  node.whileOwner("k", async (owned) => {
    process.child.kill("SIGTERM");
    await new Promise((resolve) => owned.signal.addEventListener("abort", resolve));
    written.resolve(node.put("k", "last", { fence: owned }));
    await written.promise;
  });
  expect(await written.promise).toHaveProperty("version");
  expect(await process.ended()).toBe(0);
});

test("each call has the attachment's header, also in a shared request", async () => {
  const proxy = new RecordingProxy((await serveAlone()).url);
  const node = await attachTo(proxy.url);
  await Promise.all(Array.from({ length: 50 }, (_, i) => node.put(`k${i}`, "v")));
  await node.close();
  const ids = proxy.requests.map(({ headers }) => headers.get("hedgerow-attachment"));
  expect([proxy.batched("Put") > 0, proxy.alone("Detach")]).toEqual([true, 1]);
  expect([...new Set(ids.slice(1))]).toEqual([expect.any(String)]);
});

test("before a balancer of two nodes, attaching fails with wrong_node", async () => {
  const [first, second] = await Promise.all([serveAlone(), serveAlone()]);
  const balanced: typeof fetch = Object.assign((url: unknown, init?: RequestInit) => {
    const isAttach = String(url).endsWith("/Attach");
    return fetch(isAttach ? String(url) : String(url).replace(first.url, second.url), init);
  }, fetch);
  await expectCode(attachTo(first.url, { fetch: balanced }), "wrong_node");
});
