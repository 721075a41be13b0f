import { expect, test } from "bun:test";
import type { Finding } from "../../../../../src/observe/finding.ts";
import { takeFence } from "../../../../contract/world.ts";
import { cli } from "../../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../../kit/cli/serve-kit.ts";
import { freePortRange } from "../../../../kit/ports.ts";
import { freshDatabase } from "../../../../kit/spanner/database.ts";
import { finish, GoContender } from "../../../../kit/spanner/go-contender.ts";
import { ageHeartbeat, NAME, TERM, useBoth } from "../../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { Sql } from "../../../../kit/spanner/sql.ts";
import { until } from "../../../../kit/wait.ts";

describeWithEmulator("the lock's row tells who has taken it", () => {
  const { store, sql, contender } = useBoth();
  const isGoTerm = async () => (await store().lock.read(NAME))?.isGoTerm === true;

  test("after Go's first insert and after its takeover, the term is Go's", async () => {
    const go = contender();
    await go.insertFirst();
    expect(await isGoTerm()).toBe(true);
    const expectedToken = (await store().lock.read(NAME))?.token ?? null;
    await takeFence(store(), NAME, { expectedToken, minAgeMs: 0 });
    expect(await isGoTerm()).toBe(false);
    await ageHeartbeat(sql(), 60_000);
    expect(await finish(go.attempt())).toBe(true);
    expect(await isGoTerm()).toBe(true);
  });

  test("after a late heartbeat of Go, which deletes the markers, the term is still Hedgerow's", async () => {
    await takeFence(store(), NAME);
    await contender().heartbeat();
    expect(await isGoTerm()).toBe(false);
  });

  test("with only the marker of the first release, which has no lease, the term is Hedgerow's", async () => {
    await takeFence(store(), NAME);
    await sql().execute("delete from locktable where name = @term", { term: TERM });
    await sql().execute("update locktable set writer = null where token is null");
    expect(await isGoTerm()).toBe(false);
  });
});

describeWithEmulator("nodes beside a Go leader", () => {
  test("find each other, are ready, and name that leader in errors, /readyz, status, doctor and the log", async () => {
    await using database = await freshDatabase();
    await using sql = new Sql(database.host, database.path);
    const port = freePortRange(5);
    const at = (offset: number) => `127.0.0.1:${port + offset}`;
    // Like hedge's listener, this one never responds to a call of Hedgerow.
    using _listener = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
    await new GoContender(sql, { name: NAME, id: at(0), leaseMs: 30_000 }).insertFirst();
    const folder = await testFolder();
    const env = { SPANNER_EMULATOR_HOST: database.host };
    const store = ["--store", `spanner:${database.path}`, "--lock-name", "demo", "--lease", "5m"];
    const nodes = [1, 3].map((offset) => {
      const addresses = ["--peer-addr", at(offset), "--http-addr", at(offset + 1)];
      return startProcess(["serve", ...store, ...addresses], folder, env);
    });
    const run = (...argv: string[]) => cli([...argv, "--server", `http://${at(2)}`]);
    const named = `the leader ${at(0)} is a node of Go's hedge or spindle`;

    for (const http of [at(2), at(4)]) {
      const ready = () => fetch(`http://${http}/readyz`).catch(() => null);
      await until("the node is ready", async () => (await ready())?.status === 200, 60_000);
      expect(await (await ready())?.text()).toStartWith(`ok, but ${named}`);
    }
    await until("both are members", async () => (await run("members")).stdout.includes(at(3)));
    expect((await run("status")).stdout).toContain(named);
    expect(JSON.parse((await run("status", "--json")).stdout).goLeader).toBe(at(0));
    expect((await run("put", "key", "value")).code).toBe(0);
    expect((await run("send", "hello")).stderr).toContain(named);
    const sent = await fetch(`http://${at(2)}/send`, { method: "POST", body: "hello" });
    expect([sent.status, await sent.text()]).toEqual([409, expect.stringContaining(named)]);

    const doctor = startProcess(["doctor", "--json", ...store, "--http-addr", at(2)], folder, env);
    expect(await doctor.ended()).toBe(1);
    const findings: Finding[] = JSON.parse(doctor.stdout);
    const ofLeader = findings.filter(({ check }) => check === "leader" || check === "lease");
    expect(ofLeader).toEqual([
      { check: "leader", ok: false, says: expect.stringContaining(named) },
    ]);
    for (const { stdout, stderr } of nodes) {
      expect(stdout + stderr).toContain(named);
      expect(stdout + stderr).not.toMatch(/not joined|asking it to yield/);
    }
  });
});
