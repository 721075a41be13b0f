// What `status`, `doctor` and the metrics say about workers.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { attach, keyState } from "../../../../../src/client/node.ts";
import type { Finding } from "../../../../../src/observe/finding.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { cli } from "../../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { serve } from "../../../../kit/cli/serve-kit.ts";
import { parseExposition, sampleOf } from "../../../../kit/observe/exposition.ts";
import { until } from "../../../../kit/wait.ts";
import { apiAt } from "../../../attach/slow/raw-process.ts";

const FLAGS = ["--workers", "--state-prefix", "idle/,orders/,subs/"];

async function startWorker(url: string, prefix: string, version = 1, token?: string) {
  const versioned = version === 1 ? {} : { version, migrate: () => ({}) };
  const handler = keyState({ initial: {}, onMessage() {}, ...versioned });
  const worker = await attach(url, { token, keyStates: { [prefix]: handler } });
  atEnd(() => worker.close());
  return worker;
}

async function status(url: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
  const { stdout } = await cli(["status", "--server", url], env);
  return stdout.replace(/ {2,}/g, "|").replaceAll(`${hostname()}/${process.pid}`, "NAME");
}

/** The failures and warnings of `doctor`, and all its lines about workers. */
async function doctor(url: string): Promise<string[]> {
  const { stdout } = await cli(["doctor", "--http-addr", new URL(url).host, "--json"]);
  return (JSON.parse(stdout) as Finding[])
    .filter(({ check, ok, says }) => check === "workers" || !ok || says.startsWith("warning"))
    .map(({ check, ok, says }) => `${ok ? "" : "FAIL "}${check}: ${says}`);
}

/** Waits until each of these nodes knows the others and the same leader. */
function untilSettled(...urls: string[]): Promise<unknown> {
  return until("the nodes form a cluster", async () => {
    const all = await Promise.all(urls.map((url) => apiAt(url).status({})));
    return all.every(
      (each) => each.members.length === urls.length && each.leader === all[0]?.leader,
    );
  });
}

test("two services on shared nodes: each report has the prefixes' workers by version, and warns only of a prefix without one", async () => {
  const folder = await testFolder();
  const [empty, home] = [await serve(folder, FLAGS), await serve(folder, FLAGS)];
  await untilSettled(empty.url, home.url);
  expect(await doctor(empty.url)).toEqual(
    ["idle/", "orders/", "subs/"].map((prefix) =>
      expect.stringContaining(`workers: warning: ${prefix} has no worker`),
    ),
  );

  for (let count = 0; count < 5; count++) await startWorker(home.url, "orders/");
  await startWorker(home.url, "orders/", 2);
  const subs = await startWorker(home.url, "subs/");
  const table = [
    "PREFIX|VERSION|WORKERS|PROCESSES",
    "idle/|-|none|-",
    "orders/|1|5|NAME, NAME, NAME and 2 more",
    "orders/|2|1|NAME",
    "subs/|1|1|NAME",
  ];
  const text = await until("all workers are listed, and all keys have owners", async () => {
    const printed = await status(empty.url);
    return printed.endsWith(`\n${table.join("\n")}\n`) && !printed.includes("no owner")
      ? printed
      : null;
  });
  expect(text.match(/^(warning|note).*/gm)).toEqual([
    expect.stringContaining("idle/ has no worker"),
  ]);
  expect(text).not.toContain("STANDBY");
  expect((await doctor(empty.url)).filter((line) => !line.startsWith("owners: warning"))).toEqual([
    expect.stringContaining("workers: warning: idle/ has no worker"),
    "workers: orders/ has 5 of version 1, 1 of version 2",
    "workers: subs/ has 1 of version 1",
  ]);

  const measure = async () => {
    const page = parseExposition(await (await fetch(`${empty.url}/metrics`)).text());
    return [
      ...["idle/", "orders/", "subs/"].map((prefix) =>
        sampleOf(page, "hedgerow_prefix_workers", `{prefix="${prefix}"}`),
      ),
      sampleOf(page, "hedgerow_version_workers", '{prefix="orders/",version="1"}'),
      sampleOf(page, "hedgerow_unreached_worker_nodes"),
    ].join();
  };
  await until("the metrics count them", async () => (await measure()) === "0,6,1,5,0");
  await subs.close();
  await until("the metrics miss a service", async () => (await measure()) === "0,6,0,5,0");
  expect(await status(empty.url)).toContain("subs/ has no worker");
});

test("a scope sees only its prefixes, and names only the workers of those that it may serve", async () => {
  const folder = await testFolder();
  const [admin, shop] = ["admin-0123456789abcdef", "shop-0123456789abcdef"];
  const tokens = `rw ${admin}\nscope shop ${shop} rw:orders/* call:subs/*\n`;
  await writeFile(join(folder, "tokens"), tokens, { mode: 0o600 });
  const { url } = await serve(folder, [...FLAGS, "--client-token-file", "tokens"]);
  await startWorker(url, "orders/", 1, admin);
  await startWorker(url, "subs/", 1, admin);
  await until("both are listed", async () =>
    (await status(url, { HEDGEROW_TOKEN: shop })).endsWith("\norders/|1|1|NAME\nsubs/|1|1|-\n"),
  );
  const scoped = apiAt(url, { authorization: `Bearer ${shop}` });
  const response = await scoped.status({ askProcesses: true });
  expect(Bun.inspect(response, { depth: 10 })).not.toContain("idle/");
});

test.each([
  ["nodes for locks", []],
  ["nodes that keep the prefixes", ["--state-prefix", "orders/"]],
])("doctor only warns while a rollout adds --workers to %s, or removes it", async (_, flags) => {
  const folder = await testFolder();
  const without = await serve(folder, flags);
  const shared = await serve(folder, ["--workers", "--state-prefix", "orders/"]);
  await untilSettled(without.url, shared.url);
  for (const { url } of [without, shared]) {
    const findings = await doctor(url);
    expect(findings.filter((line) => line.startsWith("FAIL"))).toEqual([]);
    expect(findings.join()).toContain(`warning: --workers is not set at ${without.peer}`);
  }
});

test("a prefix that a sidecar still serves gets no warning, and is unknown while that node is silent", async () => {
  const folder = await testFolder();
  const sidecar = await serve(folder, ["--state-prefix", "orders/"]);
  await startWorker(sidecar.url, "orders/");
  const shared = await serve(folder, ["--workers"]);
  await untilSettled(sidecar.url, shared.url);
  const unknown = `orders/ has no known worker, and ${sidecar.peer} did not respond`;
  // On a busy machine the node may be silent for a report.
  const known = (report: () => Promise<string>) =>
    until("the sidecar's node responds", async () => {
      const text = await report();
      return !text.includes(unknown) && text;
    });
  const findings = async () =>
    (await doctor(shared.url)).filter((line) => /^(FAIL|workers)/.test(line)).join("\n");
  expect(await known(findings)).toBe("workers: orders/ has processes with a node of their own");
  expect(await known(() => status(shared.url))).toContain(`${sidecar.peer}|NAME|keys|-`);

  sidecar.process.child.kill("SIGSTOP");
  for (const report of await Promise.all([status(shared.url), findings()])) {
    expect(report).toContain(unknown);
    expect(report).not.toContain("has no worker");
  }
});
