// What `status`, `doctor` and the metrics say about attached processes.
import { expect, test } from "bun:test";
import type { Finding } from "../../../../src/observe/finding.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { parseExposition, sampleOf } from "../../../kit/observe/exposition.ts";
import { until } from "../../../kit/wait.ts";
import { attachingNode, EXPIRING, SHARDS, WITH_SHARDS, WITHOUT_STORE } from "./nodes.ts";
import { apiAt, LEADER, LISTENER, OWNER, outcomeOf, RawProcess } from "./raw-process.ts";

const status = async (url: string, ...flags: string[]) =>
  (await cli(["status", "--server", url, ...flags])).stdout;
const reportAt = async (url: string) => JSON.parse(await status(url, "--json")).attach;
/** The reported nodes, once all have responded. A node has only a second for that. */
const nodesAt = (url: string, count: number) =>
  until("all nodes respond", async () => {
    const nodes: object[] | undefined = (await reportAt(url))?.nodes;
    return nodes?.length === count && nodes.every((node) => !("error" in node)) ? nodes : null;
  });

const untilMembers = (url: string, count: number) =>
  until(`${count} members`, async () => (await apiAt(url).status({})).members.length === count);

/** The lines of `doctor` for these checks. */
async function doctor(url: string, checks = ["processes", "owners"]): Promise<string[]> {
  const { stdout } = await cli(["doctor", "--http-addr", new URL(url).host, "--json"]);
  return (JSON.parse(stdout) as Finding[])
    .filter(({ check }) => checks.includes(check))
    .map(({ ok, says }) => `${ok ? "ok" : "FAIL"} ${says}`);
}

test("status at any member lists the processes of each node with --attach, and their roles", async () => {
  const folder = await testFolder();
  const plain = await serve(folder, WITH_SHARDS);
  expect(await reportAt(plain.url)).toBeUndefined();
  expect(await status(plain.url)).not.toContain("PROCESS");
  expect(await doctor(plain.url)).toEqual([]);

  const busy = await attachingNode(WITH_SHARDS, folder);
  const empty = await attachingNode(WITH_SHARDS, folder);
  await RawProcess.attach(busy.url, { ...LEADER, ...LISTENER }, "web/1");
  await RawProcess.attach(busy.url, { ...LEADER, ...OWNER }, "web/2\n");
  await untilMembers(plain.url, 3);
  const processes = [
    { name: "web/1", active: ["leadership", "broadcasts"], standby: [] },
    { name: "web/2\n", active: ["keys"], standby: ["leadership"] },
  ];
  const nodes = [
    { address: busy.peer, processes },
    { address: empty.peer, processes: [] },
  ].toSorted((a, b) => (a.address < b.address ? -1 : 1));
  expect(await nodesAt(plain.url, 2)).toEqual(nodes);
  const text = await until("all nodes respond", async () => {
    const printed = (await status(plain.url)).replace(/ {2,}/g, "|");
    return printed.includes("|web/1|") && printed.includes("|none|") ? printed : null;
  });
  expect(text).toContain("\nNODE|PROCESS|ACTIVE FOR|STANDBY FOR\n");
  // The first node leads.
  expect(text).toContain(`\n${busy.peer}|web/1|broadcasts|leadership\n`);
  expect(text).toContain(`\n${busy.peer}|web/2\\n|keys|leadership\n`);
  expect(text).toContain(`\n${empty.peer}|none|-|-\n`);

  // Opens the link between both nodes. A call that was never sent may fail with `unavailable` instead.
  await untilMembers(busy.url, 3);
  expect(await nodesAt(busy.url, 2)).toEqual(nodes);
  empty.process.child.kill("SIGSTOP");
  expect((await reportAt(busy.url)).nodes).toContainEqual({
    address: empty.peer,
    error: "timeout",
  });
});

test("doctor names the fix for a node without a process, and for keys without an owner", async () => {
  const { url, peer } = await attachingNode(WITH_SHARDS);
  const ownerless = `the keys of ${SHARDS} shards have no owner: attach a process with a handler`;
  expect(await doctor(url)).toEqual([
    expect.stringContaining(
      `FAIL ${peer} works for a service beside it, but has no process: start the`,
    ),
    expect.stringContaining(`FAIL ${ownerless}`),
  ]);
  expect(await status(url)).toContain(ownerless);

  await RawProcess.attach(url, LISTENER, "web/1");
  expect(await doctor(url)).toEqual([
    `ok ${peer}: 1 without leadership or keys`,
    expect.stringContaining(`FAIL ${ownerless}`),
  ]);

  const owner = await RawProcess.attach(url, OWNER, "worker/1");
  await owner.untilShards(SHARDS);
  expect(await doctor(url)).toEqual([`ok ${peer}: worker/1 (keys), 1 more`]);
  await owner.detach(0n);
  await until(async () => (await reportAt(url)).shardsWithoutOwner === SHARDS);
});

test("with only --state-prefix, doctor and status name no flag that was not given", async () => {
  const { url } = await serve(await testFolder(), ["--state-prefix", "games/"]);
  const findings = await doctor(url);
  expect(findings).toEqual([
    expect.stringContaining("has no process"),
    expect.stringContaining("have no owner: start a service with actors"),
  ]);
  expect([...findings, await status(url)].join()).not.toMatch(/--attach|--shards/);
});

test("doctor compares the handlers of an attached process with the callback of another node", async () => {
  const folder = await testFolder();
  using service = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
  await serve(folder, ["--on-send", service.url.href]);
  const { url, peer } = await attachingNode([], folder);
  await untilMembers(url, 2);
  expect(await doctor(url, ["handlers"])).toEqual([]);
  const attached = await RawProcess.attach(url, { leads: true });
  const warning = expect.stringContaining(`${peer} may lead without onSend`);
  expect(await doctor(url, ["handlers"])).toEqual([warning]);
  attached.roles = LEADER;
  await attached.renew();
  expect(await doctor(url, ["handlers"])).toEqual([]);
  attached.roles = { ...LEADER, handlesStream: true, handlesStreamBroadcast: true };
  await attached.renew();
  expect((await doctor(url, ["handlers"])).join()).toContain("may lead without onStream");
  const { attach, handlerGaps } = await apiAt(url).status({ askProcesses: true });
  expect(attach?.nodes[0]?.processes[0]?.active).toEqual(["leadership", "broadcasts"]);
  expect(handlerGaps.map(({ problem }) => /lacks (\w+)/.exec(problem)?.[1])).toEqual(
    expect.arrayContaining(["onStream", "onStreamBroadcast"]),
  );
});

test("the metrics count each failure of a process's tasks and handlers once", async () => {
  const { api, url } = await attachingNode([...WITH_SHARDS, "--lease", "60s"]);
  for (const leaders of [[2n, 9n, 9n], [1n]]) {
    const { attachment } = await api.attach({});
    for (const [i, leader] of leaders.entries()) {
      const taskFailures = { leader, owner: 2n, lock: 3n };
      await api.renewAttachment({ attachment, sequence: BigInt(i + 1), taskFailures });
    }
    await api.detach({ attachment });
  }
  const process = await RawProcess.attach(url, { ...LEADER, ...OWNER, ...LISTENER });
  const toKey = () => api.sendToOwner({ key: "k" });
  for (const send of [() => api.send({}), toKey, toKey, () => Array.fromAsync(api.broadcast({}))]) {
    const sent = outcomeOf(send());
    await process.finish(await process.next(), { case: "failure", value: "no disk" });
    await sent;
  }
  const page = parseExposition(await (await fetch(`${url}/metrics`)).text());
  const each = (name: string, ...kinds: string[]) =>
    kinds.map((kind) => sampleOf(page, name, `{kind="${kind}"}`));
  expect(each("hedgerow_task_failures_total", "leader", "owner", "lock")).toEqual([10, 4, 6]);
  expect(each("hedgerow_handler_failures_total", "send", "key", "broadcast")).toEqual([1, 2, 1]);
});

test("the metrics count a crashed process and its grants, but not a detached one", async () => {
  const { url } = await attachingNode([...WITH_SHARDS, ...EXPIRING]);
  const measure = async () => {
    const page = parseExposition(await (await fetch(`${url}/metrics`)).text());
    const each = (name: string, label: string, ...values: string[]) =>
      values.map((value) => sampleOf(page, name, `{${label}="${value}"}`));
    return {
      processes: sampleOf(page, "hedgerow_attached_processes"),
      roles: each("hedgerow_attached_role_processes", "role", "leadership", "keys", "broadcasts"),
      attachments: sampleOf(page, "hedgerow_attachments_expired_total"),
      grants: each("hedgerow_grants_expired_total", "kind", "leader", "shard"),
    };
  };
  const attachHolder = async () => {
    const holder = await RawProcess.attach(url, { ...LEADER, ...OWNER });
    await holder.untilShards(SHARDS);
    await until(() => holder.held?.leaderToken);
    return holder;
  };
  await (await attachHolder()).detach(0n);
  const holder = await attachHolder();
  await RawProcess.attach(url, LISTENER);
  expect(await measure()).toEqual({
    processes: 2,
    roles: [1, 1, 1],
    attachments: 0,
    grants: [0, 0],
  });
  holder.crash();
  await until("the attachment expires", async () => (await measure()).processes === 1);
  expect(await measure()).toEqual({
    processes: 1,
    roles: [0, 0, 1],
    attachments: 1,
    grants: [1, SHARDS],
  });
});

test("a node without a store reports its processes", async () => {
  const { url, peer } = await attachingNode(WITHOUT_STORE);
  await RawProcess.attach(url, LISTENER, "web/1");
  const processes = [{ name: "web/1", active: ["broadcasts"], standby: [] }];
  expect(await reportAt(url)).toEqual({
    nodes: [{ address: peer, processes }],
    shardsWithoutOwner: 0,
  });
  expect(await (await fetch(`${url}/metrics`)).text()).toContain("hedgerow_attached_processes 1\n");
});
