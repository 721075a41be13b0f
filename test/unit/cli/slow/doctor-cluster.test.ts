// Runs `hedgerow doctor` against nodes with faults, in real processes.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { SILENT_FIX } from "../../../../src/actors/admin/step-problems.ts";
import { NODE_COMMANDS } from "../../../../src/cli/dev/node-commands.ts";
import { checkCluster } from "../../../../src/cli/doctor/cluster.ts";
import {
  NodeProcessesSchema,
  NodeReportSchema,
} from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Finding } from "../../../../src/observe/finding.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { MAIN, testFolder } from "../../../kit/cli/process-kit.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { until } from "../../../kit/wait.ts";
import { serve, SHORT_LEASE } from "../../../kit/cli/serve-kit.ts";
import { describeTimed } from "../../../kit/real-time.ts";

const FAST_CLOCK = join(import.meta.dir, "../children/fast-clock.ts");

/** Checks the node with this URL and its cluster. Returns the failed checks and the others, as texts. */
async function doctor(url: string, ...flags: string[]) {
  const { stdout } = await cli(["doctor", "--http-addr", new URL(url).host, "--json", ...flags]);
  const findings = JSON.parse(stdout) as Finding[];
  const said = (wanted: boolean) =>
    findings.filter(({ ok }) => ok === wanted).map(({ check, says }) => `${check}: ${says}`);
  return { failures: said(false), fine: said(true) };
}

const untilMembers = (url: string, count: number) =>
  until(`${count} nodes are members`, async () =>
    (await doctor(url)).fine.includes(`members: ${count} nodes answer`),
  );

test("nodes with other settings, clocks and releases are named", async () => {
  const folder = await testFolder();
  const { url, peer: first } = await serve(folder);
  await until("all checks pass", async () => (await doctor(url)).failures.length === 0);
  const fast = [process.execPath, "--preload", FAST_CLOCK, MAIN];
  const { peer: second } = await serve(folder, ["--keep-age", "60m"], fast);
  const released = await LAST_RELEASE.extract(join(folder, "released"));
  const { peer: third } = await serve(folder, [], [process.execPath, released]);
  await untilMembers(url, 3);
  const { failures, fine } = await doctor(url);
  expect(failures).toEqual([
    expect.stringMatching(
      new RegExp(`^nodes' clocks: ${second} is (59|60)\\.\\d s ahead of ${first}: synchronize the`),
    ),
    `settings: --keep-age is not set at ${first}, ${third}, 1h at ${second}: give all nodes the same`,
  ]);
  expect(fine).toContain(`leader: ${first}, as all nodes say`);
  const release = `warning: \\S+ at ${first}, ${second}, \\S+ at ${third}: finish the update$`;
  expect(fine.find((text) => text.startsWith("releases: "))).toMatch(new RegExp(release));
  expect(fine.find((text) => text.startsWith("limits: "))).toMatch(
    /has \d+ of \d+ MB memory in use, [\d.]+ processors, \d+ of \d+ files open$/,
  );
});

test("a node with a mistyped lock name: its log and doctor name the other cluster, until that has stopped", async () => {
  const folder = await testFolder();
  const right = await serve(folder, ["--lock-name", "orders"]);
  await until("the first node leads", async () => (await fetch(`${right.url}/readyz`)).ok);
  const wrong = await serve(folder, ["--lock-name", "ordres"]);
  await until("the second node leads", async () => (await fetch(`${wrong.url}/readyz`)).ok);
  const other = `the lock table also has the cluster "orders" (leader ${right.peer}), while this one is "ordres": `;
  expect(wrong.process.stderr).toContain(other);
  expect(right.process.stderr).not.toContain("WARN");
  const warnings = async () =>
    (await doctor(wrong.url)).fine.filter((text) => text.startsWith("clusters: "));
  expect(await warnings()).toEqual([expect.stringContaining(`warning: ${other}`)]);

  const flags = ["--store", `sqlite:${folder}/hedgerow.db`, "--lock-name", "orders"];
  const { failures, fine } = await doctor(wrong.url, ...flags);
  expect(failures).toEqual([
    `leader: the nodes follow ${wrong.peer}, but the checked lock belongs to another cluster, which ${right.peer} leads: give all nodes and doctor the same --store, --lock-table and --lock-name`,
  ]);
  expect(fine).toContainEqual(expect.stringContaining(`"ordres" (leader ${wrong.peer})`));

  right.process.child.kill("SIGTERM");
  await right.process.ended();
  expect(await warnings()).toEqual([]);
});

test("a lease that has not expired is reported with its holder and its end", async () => {
  const folder = await testFolder();
  const startedAt = performance.now();
  const { process } = await serve(folder);
  process.child.kill("SIGKILL");
  await process.ended();
  const { stdout, code } = await cli(["doctor", "--store", `sqlite:${folder}/hedgerow.db`]);
  expect(code).toBe(1);
  const [, seconds] =
    /FAIL +lease +\S+ held it, no longer renews it, and accepts no connections: wait: another node may take over in (\d+)\.\d s/.exec(
      stdout,
    ) ?? [];
  expect(Number(seconds)).toBeWithin(59 - (performance.now() - startedAt) / 1e3, 61);
});

// doctor must ask before the nodes remove a silent member, which takes them seconds.
describeTimed("silent members", () => {
  test("a stopped node, and a leader that is cut off, are reported with the nodes that reach them", async () => {
    const folder = await testFolder();
    const flags = ["--stop-with-stdin", ...SHORT_LEASE];
    const { process: leader, url, peer: first } = await serve(folder, flags);
    await serve(folder, flags);
    const { process: last, peer: third } = await serve(folder, flags);
    await untilMembers(url, 3);
    last.child.kill("SIGSTOP");
    expect((await doctor(url)).failures).toContain(
      `members: the node ${third} is silent: ${SILENT_FIX}`,
    );
    last.child.kill("SIGCONT");
    await untilMembers(url, 3);

    leader.child.stdin.write(`${NODE_COMMANDS.cutOff}\n`);
    leader.child.stdin.flush();
    const failure = (start: string) =>
      until(start, async () => (await doctor(url)).failures.find((text) => text.startsWith(start)));
    await failure(`members: ${first} reaches none of the other 2 nodes`);
    const split = await failure("leader: the nodes are split");
    expect(split).toContain(`(${first}: `);
    expect(split).toMatch(/; the store: 127\.0\.0\.1:\d+\)/);
  });
});

test.each([
  ["", "a:1", null, "no node that responds leads"],
  ["", "a:1", "a:1", "no node that responds leads"],
  ["", "", "a:1", "no node that responds leads"],
  ["a:1", "", "a:1", "the nodes are split"],
  ["a:1", "", null, "the nodes are split"],
  ["", "c:1", "c:1", "the nodes are split"],
])("if a:1 names the leader %j, b:1 %j and the store %j, then %s", (ofA, ofB, holder, problem) => {
  const nodes = Object.entries({ "a:1": ofA, "b:1": ofB }).map(([address, leader]) =>
    create(NodeReportSchema, { address, condition: { leader } }),
  );
  const finding = checkCluster(nodes, holder).find(({ check }) => check === "leader");
  expect(finding).toMatchObject({ ok: false, says: expect.stringContaining(problem) });
});

describeWithPostgres("on PostgreSQL", () => {
  test("while the database is away, status gives the reason", async () => {
    await using server = await PostgresServer.start();
    await using proxy = await TcpProxy.before(server.host);
    const flags = ["--store", server.url.replace(server.host, proxy.host), ...SHORT_LEASE];
    const { url } = await serve(await testFolder(), flags);
    const status = (...more: string[]) => cli(["status", "--server", url, ...more]);
    await until("the node is ready", async () => !(await status()).stdout.includes("not ready"));
    await proxy.refuse();
    await until("the lease has ended", async () => (await status()).stdout.includes("none known"));
    const reason = (await (await fetch(`${url}/readyz`)).text()).trim();
    expect(reason).toContain("cannot be reached");
    const { code, stdout } = await status();
    expect([code, /^not ready +(.*)$/m.exec(stdout)?.[1]]).toEqual([0, reason]);
    expect(JSON.parse((await status("--json")).stdout)).toMatchObject({ problem: reason });
  });

  test("nodes that have lost the database have no leader, and are not called split", async () => {
    await using server = await PostgresServer.start();
    await using proxy = await TcpProxy.before(server.host);
    const folder = await testFolder();
    const flags = ["--store", server.url.replace(server.host, proxy.host), ...SHORT_LEASE];
    const { url } = await serve(folder, flags);
    await serve(folder, flags);
    await untilMembers(url, 2);
    await proxy.refuse();
    // The lock's row still names the former leader.
    const failure = await until("the leader's lease has ended", async () => {
      const { failures } = await doctor(url, "--store", server.url);
      return failures.find((text) => text.startsWith("leader: "));
    });
    expect(failure).toMatch(/^leader: no node that responds leads: .*database/);
  });
});

test.each([
  ["--inbox", { inbox: "" }, { inbox: "subs/=billing" }, false, [true]],
  [
    "--inbox and another flag",
    { inbox: "", keepAge: "" },
    { inbox: "a/", keepAge: "1h" },
    false,
    [true, false],
  ],
  ["the shards that --workers implies", { shards: "" }, { shards: "251" }, true, [true]],
  ["--shards without --workers", { shards: "" }, { shards: "251" }, false, [false]],
  ["the number of shards, with --workers", { shards: "7" }, { shards: "251" }, true, [false]],
])(
  "nodes differ in %s: doctor fails only for what no rollout may change",
  (_, before, after, hasWorkers, verdicts) => {
    const nodes = [before, after].map((settings, at) =>
      create(NodeReportSchema, { address: `a:${at}`, condition: { settings } }),
    );
    const attached = hasWorkers
      ? [create(NodeProcessesSchema, { address: "a:1", workers: {} })]
      : [];
    const findings = checkCluster(nodes, undefined, attached).filter(
      ({ check }) => check === "settings",
    );
    expect(findings.map(({ ok }) => ok)).toEqual([...verdicts]);
    for (const { ok, says } of findings) expect(says.startsWith("warning: ")).toBe(ok);
  },
);
