// `hedgerow inbox` and the runbook's section on it, and the queued calls in doctor, export and the metrics.
import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { runProgram } from "../../src/cli/program.ts";
import type { Finding } from "../../src/observe/finding.ts";
import { temporaryFolder } from "../kit/at-end.ts";
import { cli, cliKit } from "../kit/cli/cli-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { INBOX, inboxDatabase } from "../kit/postgres/inbox-database.ts";
import { findPostgres } from "../kit/postgres/server.ts";
import { describeUnless } from "../kit/root.ts";
import { until } from "../kit/wait.ts";
import { blockWith } from "../repo/docs/shell.ts";
import { untilOneCluster } from "../unit/node/postgres/kit.ts";
import { Subscription } from "./subscriptions.ts";
import { DECLINED, startTroubledCalls, startWithTokens, TOKENS } from "./troubled-calls.ts";

setDefaultTimeout(120_000);

function operatorAt(url: string) {
  const run = (line: string, token: string = TOKENS.rw) =>
    cli(line.split(" "), { HEDGEROW_SERVER: url, HEDGEROW_TOKEN: token });
  const json = async (line: string) => JSON.parse((await run(`${line} --json`)).stdout);
  const findings = async () =>
    ((await json("doctor")) as Finding[])
      .filter(({ check }) => check === "inbox")
      .map(({ ok, says }) => (ok ? says : `FAIL ${says}`));
  const scrape = async () =>
    (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${TOKENS.ro}` } })).text();
  const untilCounted = () =>
    until("the node has counted the calls", async () => {
      const page = await scrape();
      return page.includes("hedgerow_inbox_calls{") ? page : null;
    });
  return { run, json, findings, scrape, untilCounted };
}

/** The arguments of each command in the runbook's block with this text. */
function runbookLines(text: string): string[] {
  return blockWith("docs/operate/runbook.md", text).match(/(?<=^hedgerow ).*?(?= +#)/gm) ?? [];
}

describeUnless(findPostgres() === null ? "there is no PostgreSQL" : null, "queued calls", () => {
  test("the runbook's commands find, retry and discard one key's calls, and the later calls then run", async () => {
    const { url, ids, untilPaid, repair } = await startTroubledCalls();
    const { run, json, findings } = operatorAt(url);
    const [overview = "", calls = ""] = runbookLines("inbox calls");
    const { stdout } = await run(overview, TOKENS.ro);
    expect(stdout).toMatch(
      /^subs\/ +4 +0 +2 +1 +3\d{3}s for "subs\/1"\n\(unserved\) +1 +0 +0 +0 .*"sbus\/7"$/m,
    );
    expect(stdout).toMatch(
      new RegExp(`^subs/10 +${ids.neighbor} +stopped .* 10 .*"pay".*${DECLINED}`, "m"),
    );
    expect((await json(calls)).calls).toMatchObject([
      { id: ids.stopped, phase: "stopped", attempts: 10 },
      { phase: "late", error: null, message: '{"method":"pay","args":[3]}' },
      { id: ids.rejected, phase: "rejected", error: "too_low: pay more" },
    ]);
    expect((await run("actor show subs/1")).stdout).toMatch(/state +none.*QUEUED CALL.*stopped/s);

    const [retry = "", retryOne = "", discard = ""] = runbookLines("inbox retry");
    const ofNeighbor = discard.replace("subs/1 CALL_ID", `subs/10 ${ids.neighbor}`);
    expect((await run(ofNeighbor)).stdout).toBe('discarded 1 queued call of "subs/10"\n');
    await untilPaid("10", 3);
    repair();
    expect(await json(retry)).toEqual({ key: "subs/1", retried: 1 });
    await untilPaid("1", 2, 3);
    expect((await run(retry)).stderr).toContain("to retry a rejected call, give its ID");
    await run(retryOne.replace("CALL_ID", ids.rejected));
    await untilPaid("1", 2, 3, 1);
    expect((await json("inbox --waiting")).calls).toMatchObject([{ key: "sbus/7" }]);
    expect(await json("inbox discard sbus/7 --all")).toEqual({ key: "sbus/7", discarded: 1 });
    expect(await findings()).toEqual(["0 waiting, none late, stopped or rejected"]);
  });

  test("after ten attempts the list, doctor and the metrics show a call as failed, and a retry ends its pause", async () => {
    const { url, ids, untilPaid, repair } = await startTroubledCalls("failed");
    const { json, findings, untilCounted } = operatorAt(url);
    expect((await json("inbox")).prefixes[0]).toMatchObject({ waiting: 4, failed: 2, stopped: 0 });
    const [first] = (await json("inbox calls subs/1")).calls;
    expect(first).toMatchObject({ id: ids.stopped, phase: "failed", attempts: 10 });
    expect(await findings()).toContainEqual(expect.stringContaining("FAIL 2 failed under subs/"));
    expect(await untilCounted()).toContain('hedgerow_inbox_calls{prefix="subs/",phase="failed"} 2');
    repair();
    expect(await json("inbox retry subs/1")).toMatchObject({ retried: 1 });
    await untilPaid("1", 2, 3);
  });

  test("retry-all runs the stopped calls of a prefix across pages, but no rejected call and no other prefix's", async () => {
    const { url, database, untilPaid, repair } = await startTroubledCalls();
    const { run, json } = operatorAt(url);
    await database.owner(`INSERT INTO ${INBOX} (key, message, error, rejected, stopped)
      SELECT 'subs/1', '0', 'no', true, false FROM generate_series(1, 1500)
      UNION ALL SELECT 'tubs/' || n, '0', 'no', false, true FROM generate_series(1, 3000) AS n`);
    repair();
    const retryAll = runbookLines("inbox retry").at(-1) ?? "";
    expect((await run(retryAll)).stdout).toBe('retried 2 queued calls under "subs/"\n');
    for (const id of ["1", "10"]) await untilPaid(id, 2, 3);
    expect((await run(retryAll)).stderr).toContain("no call under");
    expect(await json("inbox retry-all tubs/")).toEqual({ prefix: "tubs/", retried: 3_000 });
    expect(await database.owner(`SELECT FROM ${INBOX} WHERE stopped`)).toHaveLength(0);
  });

  test("discard deletes the calls of a prefix or of one method only with --prefix, and only those that it has counted", async () => {
    const database = await inboxDatabase();
    await database.createInbox("subs/");
    const { url, node } = await startWithTokens(database.url, {
      shards: 3,
      actors: [Subscription],
    });
    await database.owner(`INSERT INTO ${INBOX} (key, message, stopped)
      SELECT 'subs/' || n, '{"method":"pya","args":[]}', true FROM generate_series(1, 2100) AS n
      UNION ALL VALUES ('subs/2', '"no call"', true), ('tubs/1', '{"method":"pya","args":[]}', true)`);
    await database.queue("subs/1", '{"method":"pay","args":[4]}');
    const { run, json } = operatorAt(url);
    expect(await run("inbox discard subs/ --all")).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("give it as --prefix"),
    });

    const answering = async (key: string) => {
      const env = { HEDGEROW_SERVER: url, HEDGEROW_TOKEN: TOKENS.rw };
      const { context, written } = cliKit(
        "inbox discard --prefix subs/ --method pya".split(" "),
        env,
      );
      const takeKeys = (take: (typed: string) => void) => {
        void database.queue("subs/2", '{"method":"pya","args":[]}').then(() => take(key));
        return () => {};
      };
      return { code: await runProgram({ ...context, takeKeys }), ...written };
    };
    const refused = await answering("n");
    expect(refused.code).toBeGreaterThan(0);
    expect(refused.stderr).toStartWith(
      'Discard 2100 queued calls of the method "pya" under "subs/"?',
    );
    expect((await answering("y")).stdout).toStartWith("discarded 2101 queued calls");
    await until("the call behind a discarded one has run", () => node.getEntry("subs/1"));
    expect(await json("inbox discard --prefix subs/ --yes")).toMatchObject({ discarded: 2 });
    expect(await database.rows()).toMatchObject([{ key: "tubs/1" }]);
  });

  test("an erasure counts the queued calls that it deletes, with and without a service", async () => {
    for (const options of [{ actors: [Subscription] }, { statePrefixes: ["subs/"] }]) {
      const database = await inboxDatabase();
      await database.createInbox("subs/");
      const { url, node } = await startWithTokens(database.url, { shards: 3, ...options });
      await until("the node leads", () => node.isLeader);
      await database.owner(`INSERT INTO ${INBOX} (key, message, stopped)
        SELECT 'subs/' || n % 3, '0', true FROM generate_series(1, 9) AS n`);
      const { run, json } = operatorAt(url);
      expect(await run("actor erase subs/0")).toEqual({
        code: 0,
        stdout: 'erased "subs/0": no state, 0 alarms and 0 ids, and 3 queued calls\n',
        stderr: "",
      });
      expect(await json("actor erase subs/1")).toMatchObject({ queuedCalls: 3 });
      expect(await node.eraseActor("subs/2")).toMatchObject({ queuedCalls: 3 });
      expect(await node.eraseActor("subs/2")).toMatchObject({ found: false });
    }
  });

  test("doctor, export and the metrics name the calls in trouble, and doctor a missing right", async () => {
    const { url, database } = await startTroubledCalls();
    const { run, findings, scrape, untilCounted } = operatorAt(url);
    expect(await findings()).toEqual([
      expect.stringContaining("FAIL 2 stopped under subs/"),
      expect.stringMatching(
        `^FAIL 4 waiting under subs/, the oldest 3.*${DECLINED}.*inbox retry KEY`,
      ),
      expect.stringContaining("warning: 1 rejected under subs/"),
      expect.stringMatching(/^FAIL 1 waiting under no state prefix .*"sbus\/7"/),
    ]);
    expect(await run("export --prefix subs/")).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("4 queued calls"),
    });
    expect((await run("export --prefix flags/")).stderr).not.toContain("queued");
    expect((await untilCounted()).split("\n")).toEqual(
      expect.arrayContaining([
        'hedgerow_inbox_calls{prefix="subs/",phase="waiting"} 4',
        'hedgerow_inbox_calls{prefix="subs/",phase="stopped"} 2',
        'hedgerow_inbox_calls{prefix="subs/",phase="rejected"} 1',
        'hedgerow_inbox_calls{prefix="(unserved)",phase="waiting"} 1',
        'hedgerow_queued_calls_total{outcome="rejected"} 1',
        expect.stringMatching(/^hedgerow_inbox_oldest_seconds\{prefix="subs\/"\} 3\d{3}\b/),
      ]),
    );
    await startWithTokens(database.url, { lockName: "other", shards: 3, statePrefixes: ["sbus/"] });
    expect((await findings()).join()).not.toContain("sbus/");
    await database.owner(`REVOKE ALL ON ${INBOX} FROM CURRENT_USER`);
    expect(await findings()).toEqual([
      expect.stringMatching(/^FAIL .*permission denied.*needs SELECT/),
    ]);
    expect(await scrape()).toMatch(/\{call="inbox_admin",code="store_failed"\} [1-9]/); // the alert reads this
    await run("put subs/2 {}");
    for (const [line, code] of [
      ["actor show subs/2", 0],
      ["export", 1],
    ] as const)
      expect(await run(line)).toMatchObject({
        code,
        stderr: expect.stringMatching(/queued calls.*permission denied/),
      });
  });

  test("bad input and missing rights get one line, and change no call", async () => {
    const { url, ids, database } = await startTroubledCalls();
    const { run } = operatorAt(url);
    const before = await database.rows();
    const refusals: [line: string, problem: string, token?: string][] = [
      ["discard subs/1", "give either ID or --all"],
      [`discard subs/1 ${ids.stopped} --all`, "give either ID or --all"],
      ["discard subs/1 7", "not a UUID"],
      [`discard subs/1 ${ids.neighbor}`, "has no call with this id"],
      ["discard", "KEY is missing"],
      ["discard --prefix= --yes", "give a prefix"],
      ["discard --prefix subs/ --method= --yes", "give a method's name"],
      ["discard subs/1 --prefix subs/ --yes", "leave out KEY"],
      ["discard subs/1 --all --method pay", "need --prefix"],
      ["discard --prefix subs/", "would discard 5 queued calls .* confirm with --yes"],
      ["discard --prefix subs/ --yes", "write access", TOKENS.ro],
      ["discard --prefix subs/ --yes", "shop", TOKENS.scope],
      ["retry subs/1 ", "ID is empty"],
      ["calls ", "empty"],
      ["retry-all ", "PREFIX is empty"],
      ["retry-all subs/1 --partial", "shop", TOKENS.scope],
      ["retry subs/1", "write access", TOKENS.ro],
      ["discard subs/10 --all", "shop", TOKENS.scope],
      ["calls sbus/7", "shop", TOKENS.scope],
    ];
    for (const [line, problem, token] of refusals) {
      const { code, stdout, stderr } = await run(`inbox ${line}`, token);
      expect([code > 0, stdout, stderr], line).toEqual([
        true,
        "",
        expect.stringMatching(`^.*${problem}.*\n$`),
      ]);
    }
    expect(await database.rows()).toEqual(before);
    expect((await run("inbox calls subs/10", TOKENS.scope)).stdout).toContain(ids.neighbor);
  });

  test("while no service runs, thousands of calls are counted, listed in order and discarded", async () => {
    const database = await inboxDatabase();
    await database.createInbox("subs/");
    await database.service(
      "SELECT hedgerow.queue('subs/1', n::text) FROM generate_series(0, 2499) AS n",
    );
    const { url } = await serve(await temporaryFolder(), [
      "--store",
      database.url,
      "--attach",
      "--state-prefix",
      "subs/",
    ]);
    const { json, untilCounted } = operatorAt(url);
    expect(await untilCounted()).toContain('{prefix="subs/",phase="waiting"} 2500');
    expect((await json("inbox calls subs/1")).calls).toMatchObject(
      Array.from({ length: 2_500 }, (_, n) => ({ message: `${n}` })),
    );
    expect(await json("inbox discard subs/1 --all")).toMatchObject({ discarded: 2_500 });
  });

  test("without an inbox, scrapes add no statement to the drainer's probe", async () => {
    const database = await inboxDatabase();
    const startPod = () => startWithTokens(database.url, { shards: 3, actors: [Subscription] });
    const pods = [await startPod(), await startPod()];
    await untilOneCluster(...pods.map(({ node }) => node));
    for (const { node, url } of pods) {
      const { scrape, json, findings } = operatorAt(url);
      await node.actor(Subscription, "1").pay(1);
      await scrape();
      await node.actor(Subscription, "1").pay(1); // outlasts a read that the scrape has started
      const counted = /^hedgerow_store_calls_total\{call="inbox_admin".* [1-9]/m;
      expect(await scrape()).not.toMatch(counted);
      expect(await json("inbox")).toEqual({
        hasInbox: false,
        prefixes: [],
        unserved: null,
        calls: [],
      });
      expect(await scrape()).toMatch(counted);
      expect(await findings()).toEqual([]);
    }
  });
});

test("on SQLite the command says that there is no inbox", async () => {
  const { url } = await startWithTokens(
    `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    {},
  );
  expect((await operatorAt(url).run("inbox")).stderr).toContain("has no inbox: on PostgreSQL");
});
