import { expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { actor, method, attach, keyState } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { prometheusText } from "../../../src/observe/prometheus.ts";
import { InboxMetrics } from "../../../src/actors/inbox/admin/inbox-metrics.ts";
import { RealNode } from "../../fuzz/kit/real-node.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { Collector } from "../../kit/observe/collector.ts";
import { type Exposed, parseExposition, sampleOf } from "../../kit/observe/exposition.ts";
import { until } from "../../kit/wait.ts";
import { STALL_PROOF } from "../../kit/started.ts";

const SECRET = "only-the-store-knows-this";

/** The metrics of a node and its process. */
async function page({ ask }: Pick<RealNode, "ask">): Promise<string> {
  const response = await ask(new Request("http://127.0.0.1/metrics"));
  expect(response.status).toBe(200);
  expect(response.headers.get("content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
  return response.text();
}

/** The metric's row in docs/reference/metrics.md: name with labels, and meaning. */
function rowOf([name, { labels, help }]: [string, Exposed]): string[] {
  const braced = labels.size === 0 ? "" : `{${[...labels].join()}}`;
  return [`\`${name}${braced}\``, help];
}

/** Type of a metric by the rule in docs/reference/metrics.md. */
function typeOf(name: string): string {
  if (name.endsWith("_total")) return "counter";
  return /_(duration_seconds|delay_seconds|size)$/.test(name) ? "histogram" : "gauge";
}

async function documented(): Promise<string[][]> {
  const text = await Bun.file(join(import.meta.dir, "../../../docs/reference/metrics.md")).text();
  const table = /<!-- metrics -->(.*)<!-- end of metrics -->/s.exec(text)?.[1] ?? "";
  const rows = table.split("\n").filter((line) => line.startsWith("| `"));
  return rows.map((row) =>
    row
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

/** The gauges of an empty inbox. A node has their labels only on PostgreSQL, which the quick tests do without. */
async function inboxPage(): Promise<string> {
  const none = {
    waiting: 0,
    failed: 0,
    stopped: 0,
    rejected: 0,
    oldestSeconds: 0,
    estimated: false,
  };
  const count = async () => ({ prefixes: [], unserved: { ...none, prefix: "", oldestKey: "" } });
  const gauges = new InboxMetrics({
    clock: new ManualClock(),
    logger: silentLogger,
    admin: { count },
    isReporter: () => true,
  });
  const text = () => prometheusText(gauges.families());
  await until("the calls are counted", () => text().includes("{"));
  return text();
}

test("docs/reference/metrics.md lists exactly the exposed metrics; the library's text lacks those of the process", async () => {
  await using real = await RealNode.start(undefined, STALL_PROOF);
  real.node.schedule("report", "30 2 * * *", () => {});
  await until("the schedule has metrics", async () => (await page(real)).includes('"report"'));
  const exposed = [...parseExposition(await page(real))];
  const flags = [
    "--workers",
    "--shards",
    "7",
    "--state-prefix",
    "games/,orders/",
    "--lease",
    "60s",
  ];
  const token = "0123456789abcdef";
  const tokens = { HEDGEROW_CLIENT_TOKENS: `rw ${token},scope shop ${token}0 rw:shop/*` };
  const { url } = await serve(await testFolder(), flags, undefined, tokens);
  const headers = { authorization: `Bearer ${token}` };
  const servedPage = async () => await (await fetch(`${url}/metrics`, { headers })).text();
  await until("the leader counts alarms", async () => (await servedPage()).includes('"games/"'));
  const released = Promise.withResolvers<void>();
  const sender = new AbortController();
  const onMessage = () => {
    sender.abort();
    return released.promise;
  };
  const keyStates = { "games/": keyState({ initial: {}, onMessage }) };
  const activities = { charge: { run: () => null } };
  const actors = [
    actor({ prefix: "orders/", initial: {}, methods: { get: method(() => null) }, activities }),
  ];
  await using worker = await attach(url, { token, keyStates, actors });
  await until("the worker is counted", async () => (await servedPage()).includes('version="1"'));
  // A metric without samples shows no labels.
  const sent = worker.sendToOwner("games/7", "", { signal: sender.signal, timeoutMs: 60_000 });
  await expect(sent).rejects.toMatchObject({ code: "canceled" });
  const pageWith = (text: string) =>
    until(`the page has ${text}`, async () => {
      const served = await servedPage();
      return served.includes(text) ? served : null;
    });
  const whileHung = await pageWith("hedgerow_hung_step_seconds{");
  released.resolve();
  const families = [
    ...parseExposition(whileHung),
    ...parseExposition(await pageWith("hedgerow_step_duration_seconds_count{")),
    ...parseExposition(await pageWith("hedgerow_activity_workers{")),
    ...parseExposition(await inboxPage()),
    ...exposed,
  ];
  const all = [...new Map(families.toSorted(([, a], [, b]) => a.labels.size - b.labels.size))];
  expect((await documented()).toSorted()).toEqual(all.map(rowOf).toSorted());
  for (const [name, { type }] of all) expect([name, type]).toEqual([name, typeOf(name)]);
  const own = exposed.map(([name]) => name).filter((name) => name.startsWith("hedgerow_"));
  expect([...parseExposition(await real.node.metrics()).keys()]).toEqual(own);
});

test("calls are counted by outcome; users' keys, values and names never appear", async () => {
  await using real = await RealNode.start(undefined, STALL_PROOF);
  const { node } = real;
  await node.put(SECRET, SECRET);
  await node.get(SECRET);
  await node.put("", SECRET).catch(() => {});
  await node.send(SECRET);
  await node.sendToLeader(SECRET);
  await node.broadcast(SECRET);
  const lock = await node.lock(SECRET).acquire();
  await using permit = await node.semaphore(SECRET, 2).acquire({ owner: SECRET });
  const again = node.semaphore(SECRET, 2).tryAcquire({ owner: SECRET });
  await again.catch(() => {});
  const text = await page(real);
  expect(text).not.toContain(SECRET);
  const metrics = parseExposition(text);
  const calls = (call: string, code: string) =>
    sampleOf(metrics, "hedgerow_calls_total", `{call="${call}",code="${code}"}`);
  for (const call of ["put", "get", "broadcast", "lock", "semaphore"])
    expect([call, calls(call, "ok")]).toEqual([call, 1]);
  expect(calls("send", "ok")).toBe(2);
  expect(calls("put", "invalid_argument")).toBe(1);
  expect(calls("semaphore", "already_held")).toBe(1);
  const duration = (of: string) => sampleOf(metrics, "hedgerow_call_duration_seconds", of);
  expect(duration('_count{call="put"}')).toBe(2);
  expect(duration('_sum{call="put"}')).toBeGreaterThan(0);
  const held = (kind: string) => sampleOf(metrics, "hedgerow_claims_held", `{kind="${kind}"}`);
  expect([held("lock"), held("permit")]).toEqual([1, 1]);
  expect(permit.owner).toBe(SECRET);
  const store = (call: string) =>
    sampleOf(metrics, "hedgerow_store_calls_total", `{call="${call}",code="ok"}`);
  expect(store("log_append")).toBe(2); // the put, and before it the cluster's certificate authority
  expect(store("lock_acquire")).toBe(2); // the leader's and the user's
  expect(store("semaphore_change")).toBe(1);
  const watching = node.watch("watched");
  const next = watching.next();
  await using spilled = node.spill("spilled");
  await spilled.writer().append(SECRET);
  const during = parseExposition(await page(real));
  expect(sampleOf(during, "hedgerow_watches")).toBe(1);
  expect(sampleOf(during, "hedgerow_spill_stores")).toBe(1);
  expect(sampleOf(during, "hedgerow_spill_used_bytes", '{medium="memory"}')).toBeGreaterThan(0);
  await watching.return?.();
  await next;
  await lock.release();
  const after = parseExposition(await page(real));
  expect(sampleOf(after, "hedgerow_claims_held", '{kind="lock"}')).toBe(0);
  expect(sampleOf(after, "hedgerow_watches")).toBe(0);
});

test("the leader reports that it leads, and for how long", async () => {
  const startedAt = Date.now() / 1e3;
  await using real = await RealNode.start(undefined, STALL_PROOF);
  const metrics = parseExposition(await page(real));
  expect(sampleOf(metrics, "hedgerow_is_leader")).toBe(1);
  expect(sampleOf(metrics, "hedgerow_lease_transitions_total", '{to="gained"}')).toBe(1);
  const token = sampleOf(metrics, "hedgerow_leader_token_timestamp_seconds");
  expect(Math.round(1e6 * token)).toBe(Number(real.node.token));
  expect(token).toBeWithin(startedAt - 1, Date.now() / 1e3 + 1);
  const remaining = sampleOf(metrics, "hedgerow_lease_remaining_seconds");
  expect(remaining).toBeWithin(53 - (Date.now() / 1e3 - startedAt), 60);
  const renewed = sampleOf(metrics, "hedgerow_lease_renewed_timestamp_seconds");
  expect(renewed).toBeWithin(startedAt - 1, Date.now() / 1e3 + 1);
  const started = sampleOf(metrics, "process_start_time_seconds");
  expect(started).toBeLessThanOrEqual(token);
  expect(sampleOf(metrics, "process_resident_memory_bytes")).toBeGreaterThan(1e7);
  expect(sampleOf(metrics, "process_open_fds")).toBeGreaterThan(3);
});

test("a node without a store exposes its own metrics", async () => {
  await using node = await Hedgerow.start({ store: "none", address: "127.0.0.1:0", tls: "none" });
  const metrics = parseExposition(await node.metrics());
  expect(sampleOf(metrics, "hedgerow_cluster_node_gossip_alive_peers")).toBe(1);
  expect([...metrics.keys()].filter((name) => /leader|lease|claims|log_/.test(name))).toEqual([]);
  expect(sampleOf(metrics, "hedgerow_store_calls_total", '{call="ping",code="ok"}')).toBe(0);
});

const missing = Bun.which("promtool") === null ? "there is no promtool (prometheus)" : null;
if (missing !== null) process.stderr.write(`SKIPPED: promtool check metrics: ${missing}\n`);

async function promtool(args: readonly string[], stdin: string) {
  const tool = Bun.spawn(["promtool", ...args], {
    stdin: new Blob([stdin]),
    stdout: "pipe",
    stderr: "pipe",
  });
  const [said, warned] = await Promise.all([
    new Response(tool.stdout).text(),
    new Response(tool.stderr).text(),
  ]);
  return { said, warned, code: await tool.exited };
}

test.skipIf(missing !== null)("promtool reports no problem", async () => {
  await using real = await RealNode.start(undefined, STALL_PROOF);
  await real.node.put("key", "value");
  const checked = await promtool(["check", "metrics"], await page(real));
  expect(checked).toEqual({ said: "", warned: "", code: 0 });
});

/** The page with a time for each sample, which promtool needs to import them. */
function timed(page: string): string {
  return page.replace(/^([^#\n].*?)(?= # |$)/gm, `$1 ${1_735_787_045}`);
}

test.skipIf(missing !== null)("promtool imports the page in OpenMetrics' format", async () => {
  using collector = new Collector();
  await using real = await RealNode.start(undefined, { otlpEndpoint: collector.url });
  await real.node.put("key", "value");
  const accept = "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.2";
  const response = await real.ask(new Request("http://127.0.0.1/metrics", { headers: { accept } }));
  expect(response.headers.get("content-type")).toStartWith("application/openmetrics-text");
  const text = await response.text();
  const exemplar =
    /^hedgerow_call_duration_seconds_bucket\{call="put",.* # \{trace_id="(\w{32})"\}/m;
  expect(exemplar.exec(text)?.[1]).toBeDefined();
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-openmetrics-"));
  try {
    const words = ["tsdb", "create-blocks-from", "openmetrics", "/dev/stdin", folder];
    const imported = await promtool(words, timed(text));
    expect(imported).toMatchObject({ code: 0, warned: "" });
  } finally {
    await rm(folder, { recursive: true });
  }
});
