// The nodes' flag --inbox, and what their log and `doctor` say of an inbox that they cannot use.
import { $ } from "bun";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { serveArguments } from "../../../../src/cli/dev/plan.ts";
import { runProgram } from "../../../../src/cli/program.ts";
import { attach } from "../../../../src/client/index.ts";
import type { HedgerowOptions } from "../../../../src/node/options/options.ts";
import type { Finding } from "../../../../src/observe/finding.ts";
import { queueFunctionName } from "../../../../src/portable/actors/queue-function-name.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { cli, cliKit } from "../../../kit/cli/cli-kit.ts";
import { INBOX, type InboxDatabase, inboxDatabase } from "../../../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { findPostgres, PostgresServer } from "../../../kit/postgres/server.ts";
import { sessionAt } from "../../../kit/postgres/view-database.ts";
import { until } from "../../../kit/wait.ts";
import { Subscription } from "../../../process/subscriptions.ts";
import { managedPostgres } from "../../../repo/docs/managed-postgres.ts";
import { blockWith } from "../../../repo/docs/shell.ts";
import { startNode } from "../../node/postgres/kit.ts";
import { lists } from "../../actors/inbox/postgres/kit.ts";

const CHECKS = ["inbox", "rights", "row security", "backup"];
const HEALTHY = "0 waiting, none late, stopped or rejected";
const QUEUE = "SELECT hedgerow.queue_lists($1, $2)";

/** A node with the actors `lists/`. */
async function startPod(store: string, options: HedgerowOptions = {}) {
  const http = { listen: "127.0.0.1:0" };
  const started = await startNode(store, { http, keyStates: { "lists/": lists() }, ...options });
  const run = (...argv: string[]) => cli(argv, { HEDGEROW_SERVER: started.node.httpUrl ?? "" });
  const findings = async () =>
    (JSON.parse((await run("doctor", "--json", "--store", store)).stdout) as Finding[])
      .filter(({ check }) => CHECKS.includes(check))
      .map(({ ok, says }) => (ok ? says : `FAIL ${says}`));
  const untilItems = (count: number) =>
    until(`the actor has ${count} items`, async () => {
      const { items = [] } = JSON.parse((await started.node.getEntry("lists/a"))?.value ?? "{}");
      return items.length === count && (items as unknown[]);
    });
  return { ...started, run, findings, untilItems };
}

/** The SQL with which a line of advice ends. */
function sqlOf(advice: string | undefined): string {
  return /\brun ([A-Z].*?)(?: \{.*)?$/m.exec(advice ?? "")?.[1] ?? "no advice";
}

/** A role for nodes that own no table, with the rights of postgres.md unless `isGranted` is false. */
async function plainRole({ name, server, owner, urlOf }: InboxDatabase, isGranted = true) {
  const role = `${name}_node`;
  await server.sql(`CREATE ROLE ${role} LOGIN`);
  if (isGranted) {
    await owner(`GRANT USAGE ON SCHEMA hedgerow TO ${role};
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA hedgerow TO ${role}`);
  }
  return { role, url: `${urlOf(role)}?schema=hedgerow` };
}

test("an invalid --inbox is refused in one line, and the manifest passes a valid one on", async () => {
  const store = ["--store", "postgres://127.0.0.1:1/db"];
  for (const [argv, problem] of [
    [["serve", ...store, "--inbox", "subs/=Public"], "PUBLIC would let every role"],
    [["serve", ...store, "--inbox", "subs/=billing,shop"], "give PREFIX=ROLE for each role"],
    [["serve", ...store, "--inbox", "subs=billing"], "ends in / or :"],
    [["serve", ...store, "--inbox", "subs/="], "a role is invalid"],
    [["serve", ...store, "--inbox", "__a/=billing"], "Hedgerow's own keys"],
    [["test-node", "--inbox", "subs/=billing"], "only PostgreSQL has queued calls"],
    [["k8s", "manifest", "--inbox", "subs/=billing"], "--inbox is for PostgreSQL"],
    [["k8s", "manifest", "--mode", "library", "--inbox", "subs/=a"], "pass the option inbox"],
  ] as const) {
    const { code, stderr } = await cli(argv);
    expect([code, stderr], argv.join(" ")).toEqual([2, expect.stringContaining(problem)]);
  }
  const flags = "--store-secret db --state-prefix subs/ --inbox subs/=shop --inbox subs/=billing";
  expect((await cli(["k8s", "manifest", ...flags.split(" ")])).stdout).toMatch(
    /name: HEDGEROW_INBOX\n +value: "subs\/=billing,subs\/=shop"/,
  );
});

describeWithPostgres("nodes with --inbox", () => {
  test("with the roles of the deploy guide and no superuser, a service queues its first call after one flag", async () => {
    const { admin, host } = await managedPostgres();
    await admin("CREATE ROLE billing LOGIN; CREATE ROLE reports LOGIN");
    await admin(blockWith("docs/operate/deploy.md", "CREATE ROLE"));
    const urlOf = (user: string) => `postgres://${user}@${host}/my_database`;
    const start = () =>
      startPod(`${urlOf("hedgerow")}?schema=hedgerow`, { inbox: ["lists/=billing"] });
    const pods = await Promise.all([start(), start()]);
    const billing = sessionAt(urlOf("billing"));
    await billing(QUEUE, ["lists/a", "1"]);
    expect(await pods[0].untilItems(1)).toEqual([1]);
    expect(await pods[0].findings()).toEqual([HEALTHY]);
    for (const { log } of pods) expect(log()).not.toMatch(/function|inbox is|--inbox/);
    await expect(billing(`SELECT FROM ${INBOX}`)).rejects.toThrow("permission denied");
    await expect(sessionAt(urlOf("reports"))(QUEUE, ["lists/a", "2"])).rejects.toThrow("denied");
  });

  test("the guide's migration queues a call for each old and each new row", async () => {
    const { url, serviceRole, owner, service, rows } = await inboxDatabase();
    await startNode(url, { inbox: [`orders/=${serviceRole}`] });
    await owner(`CREATE TABLE orders AS SELECT 1 AS id; GRANT INSERT ON orders TO ${serviceRole}`);
    await owner(blockWith("docs/guide/your-tables.md", "CREATE TRIGGER"));
    await service("INSERT INTO orders VALUES (2)");
    const message = '{"method":"ship","args":[]}';
    expect(await rows()).toMatchObject([1, 2].map((id) => ({ key: `orders/${id}`, message })));
  });

  test("a prefix without a role beside one with a role gets a warning", async () => {
    const { url, serviceRole } = await inboxDatabase();
    const { log, findings } = await startPod(url, { inbox: ["lists/", `lists/a/=${serviceRole}`] });
    const problem = "--inbox names no role for lists/,";
    expect(log()).toContain(problem);
    expect(await findings()).toEqual([expect.stringContaining(`warning: ${problem}`), HEALTHY]);
  });

  test("a missing role stops no node, is named by the log and doctor, and gets its grant once it exists", async () => {
    const { server, name, url, serviceRole, service, connect } = await inboxDatabase();
    const [late, odd] = [`Late-${name}`, "$body$%s\\é=/"];
    const inbox = [`lists/=${late}`, `lists/=${serviceRole}`, `${odd}=${serviceRole}`];
    const { log, findings } = await startPod(url, { inbox });
    const problem = `the role "${late}", which --inbox names for lists/, does not exist`;
    expect(log()).toContain(problem);
    const unmatched = `--inbox names ${odd}, which matches no state prefix`;
    expect(log()).toContain("which matches no state prefix");
    expect(await findings()).toEqual([
      expect.stringContaining(`FAIL ${problem}`),
      expect.stringContaining(`warning: ${unmatched}`),
      HEALTHY,
    ]);
    await service(QUEUE, ["lists/a", "1"]);
    await service(`SELECT hedgerow.${queueFunctionName(odd)}($1, '1')`, [`${odd}1`]);
    await server.sql(`CREATE ROLE "${late}" LOGIN`);
    const session = connect(late);
    await until("the role may call", () => session(QUEUE, ["lists/a", "2"]).catch(() => null));
    expect(log().split(problem)).toHaveLength(2);
  });

  test("a later start waits for no caller and revokes nothing, and doctor prints the REVOKE", async () => {
    const database = await inboxDatabase();
    const { name, url, serviceRole, service, owner } = database;
    const inbox = [`lists/=${serviceRole}`, `gone/=${serviceRole}`];
    await (await startPod(url, { inbox })).node.stop();
    await database.createInbox("own/");
    await service("BEGIN");
    await service(QUEUE, ["lists/a", "1"]);
    const { findings, untilItems } = await startPod(url, { inbox: [`lists/=${name}`, "new/"] });
    await service(`${QUEUE.replace("$1, $2", "'lists/a', '2'")}; COMMIT`);
    await owner("SELECT 'hedgerow.queue_new'::regproc");
    await service(QUEUE, ["lists/a", "3"]);
    await untilItems(3);
    const [ofRole, ...others] = await findings();
    const rest = [expect.stringContaining("warning: --inbox names new/"), HEALTHY];
    expect([ofRole, others]).toEqual([
      expect.stringContaining(`warning: ${serviceRole} may queue calls for lists/ and gone/`),
      rest,
    ]);
    expect(ofRole).not.toContain("USAGE"); // the role has a further function
    await owner(sqlOf(ofRole));
    await expect(service(QUEUE, ["lists/a", "4"])).rejects.toThrow("permission denied");
    expect(await findings()).toEqual(rest);
  });

  test("after doctor's REVOKE a role of two prefixes can be dropped, and one that reads a table keeps the schema", async () => {
    const { server, name, url, owner, connect } = await inboxDatabase();
    const [former, reader] = [`${name}_former`, `${name}_reader`];
    await server.sql(`CREATE ROLE ${former}; CREATE ROLE ${reader} LOGIN`);
    const inbox = [`lists/=${former}`, `gone/=${former}`, `lists/=${reader}`];
    await (await startPod(url, { inbox })).node.stop();
    await owner(`GRANT SELECT ON ${INBOX} TO ${reader}`);
    const { findings } = await startPod(url, { inbox: ["lists/"] });
    for (const advice of await findings())
      if (advice.includes("REVOKE")) await owner(sqlOf(advice));
    await server.sql(`DROP ROLE ${former}`);
    await connect(reader)(`SELECT FROM ${INBOX}`);
  });

  test("the log says that a call with an unknown method stays queued, and doctor how to discard it", async () => {
    const { url, createInbox, queue, owner } = await inboxDatabase();
    await createInbox("subs/");
    await queue("subs/a", '{"method":"strat","args":[]}');
    await owner(`UPDATE ${INBOX} SET queued_at = now() - interval '1 hour'`);
    const { log, findings } = await startPod(url, { actors: [Subscription] });
    await until("the call waits", () => log().includes("it stays queued, and holds up its actor"));
    await until("doctor names the discard", async () =>
      (await findings()).some((line) => line.includes("discard --prefix PREFIX --method METHOD")),
    );
  });

  test("a node that may not change tables starts, and its advice gives the service its function", async () => {
    const database = await inboxDatabase();
    const { serviceRole, owner, service, printInbox } = database;
    const { url } = await plainRole(database);
    const { log, findings } = await startPod(url, { inbox: [`lists/=${serviceRole}`] });
    const advice = 'run the SQL of "hedgerow schema inbox lists/"';
    expect(log()).toContain(advice);
    expect(await findings()).toEqual([expect.stringMatching(`^FAIL .*${advice}`)]);
    await owner(await printInbox("lists/"));
    const grants = (await findings()).filter((line) => line.startsWith("FAIL"));
    expect(grants).toHaveLength(2);
    await owner(grants.map(sqlOf).join("; "));
    expect(await findings()).toEqual([HEALTHY]);
    await service(QUEUE, ["lists/a", "1"]);
  });

  test("a function of another prefix keeps its name, and gets no grant", async () => {
    const { url, serviceRole, owner, service, printInbox } = await inboxDatabase();
    await owner(await printInbox("other/", "queue_lists"));
    const { findings } = await startPod(url, { inbox: [`lists/=${serviceRole}`] });
    expect((await findings())[0]).toMatch(/^FAIL .*exists for another prefix.*drop it first$/);
    await expect(service(QUEUE, ["other/a", "1"])).rejects.toThrow("permission denied");
  });

  test("a superuser's node does not replace another role's function that looks like one of 0.10.0", async () => {
    const { urlOf, serviceRole, superuser, service, printInbox, owner, rows } =
      await inboxDatabase();
    await owner(await printInbox("lists/"));
    await superuser(`CREATE SCHEMA own AUTHORIZATION ${serviceRole};
      GRANT CREATE ON SCHEMA own TO PUBLIC`);
    await service(`CREATE FUNCTION own.copy(key text, message text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER AS $$
      DECLARE
        actor_prefix CONSTANT text := 'lists/';
      BEGIN
        INSERT INTO hedgerow."logtable_inbox" (id, key, message) VALUES (gen_random_uuid(), key, message);
        RETURN '';
      END $$`);
    await startPod(`${urlOf("postgres")}?schema=hedgerow`);
    await expect(service("SELECT own.copy('lists/a', '1')")).rejects.toThrow("permission denied");
    expect(await rows()).toEqual([]);
  });

  test("a superuser's node does not adopt another role's function with the flag's name", async () => {
    const { urlOf, serviceRole, owner, service, rows, printInbox } = await inboxDatabase();
    await owner(await printInbox("other/"));
    await owner(`GRANT USAGE, CREATE ON SCHEMA hedgerow TO ${serviceRole}`);
    await service(`CREATE FUNCTION hedgerow.queue_lists(key text, message text) RETURNS text
      LANGUAGE plpgsql AS $$ DECLARE actor_prefix CONSTANT text := 'lists/'; BEGIN RETURN ''; END $$`);
    const start = () => startPod(`${urlOf("postgres")}?schema=hedgerow`, { inbox: ["lists/"] });
    const { node, log } = await start();
    await node.stop();
    await service(QUEUE, ["lists/a", "1"]);
    expect(await rows()).toEqual([]);
    expect(log()).toContain(`belongs to ${serviceRole}, who may not write the tables: drop it`);
    await service("DROP FUNCTION hedgerow.queue_lists");
    await start();
    await expect(service(QUEUE, ["lists/a", "1"])).rejects.toThrow("permission denied");
  });

  test.each(["its own columns", "the right columns and grants"])(
    "no node or statement adopts another role's table with %s, and the log and doctor name it",
    async (kind) => {
      const { name, url, urlOf, serviceRole, owner, superuser, service, printInbox } =
        await inboxDatabase();
      await owner(`GRANT USAGE, CREATE ON SCHEMA hedgerow TO ${serviceRole}`);
      const statement = await printInbox("other/");
      if (kind === "its own columns") await service(`CREATE TABLE ${INBOX} (note text)`);
      else {
        await owner(statement);
        await superuser(`ALTER TABLE ${INBOX} OWNER TO ${serviceRole};
          GRANT ALL ON ${INBOX} TO PUBLIC`);
      }
      const problem = `the table hedgerow."logtable_inbox" belongs to ${serviceRole}`;
      await expect(superuser(statement)).rejects.toThrow(problem);
      const admin = await startPod(`${urlOf("postgres")}?schema=hedgerow`, { inbox: ["lists/"] });
      await admin.node.stop();
      const { log, findings, run } = await startPod(url);
      expect((await run("doctor")).stdout).toContain(problem); // without --store, the node says it
      for (const text of [admin.log(), log()]) expect(text).toContain(problem);
      const advice = (await findings()).find((line) => line.startsWith(`FAIL ${problem}`));
      expect(sqlOf(advice)).toBe(`ALTER TABLE hedgerow."logtable_inbox" OWNER TO ${name}`);
      await superuser(kind === "its own columns" ? `DROP TABLE ${INBOX}` : sqlOf(advice));
      await owner(statement);
      expect(await findings()).toEqual([HEALTHY]);
    },
  );

  test.each([
    ["test-node", [], true],
    ["serve", ["--queue-functions"], true],
    ["serve", [], false],
  ] as const)(
    "at %s %j, a prefix that attaches gets its function: %p",
    async (name, flags, isCreated) => {
      const { url, owner } = await inboxDatabase();
      const ports = ["--http-addr", "127.0.0.1:0", "--peer-addr", "127.0.0.1:0"];
      const argv = [name, "--store", url, "--state-prefix", "first/", ...ports, ...flags];
      const { context, written, stop } = cliKit(argv);
      const ended = runProgram(context);
      atEnd(() => {
        stop.abort();
        return ended;
      });
      const server = await until(
        "the node serves",
        () => /http:[\d/.:]+/.exec(written.stdout + written.stderr)?.[0],
      );
      expect((await cli(["states", "add", "lists/", "--server", server])).code).toBe(0);
      const service = await attach(server, { keyStates: { "lists/": lists() } });
      atEnd(() => service.close());
      expect(
        await owner("SELECT proname FROM pg_proc WHERE proname ~ '^queue_' ORDER BY 1"),
      ).toEqual(isCreated ? [{ proname: "queue_first" }, { proname: "queue_lists" }] : []);
    },
  );
});

test("dev passes --inbox on, and asks its nodes for the functions only on PostgreSQL", () => {
  const node = { number: 1, httpPort: 1, peerPort: 2, grpcPort: null };
  const shared = {
    keepVersions: null,
    keepAge: null,
    shards: null,
    placement: "rendezvous" as const,
  };
  const rest = {
    statePrefix: [],
    attach: false,
    peerPort: 2,
    lease: 5,
    spillMemory: 1,
    spillDisk: 1,
  };
  const argv = (store: string) =>
    serveArguments(node, { ...shared, ...rest, store, inbox: ["a/=b"] });
  expect(argv("postgres://localhost/db").join(" ")).toContain("--inbox=a/=b --queue-functions");
  expect(argv("sqlite:db")).not.toContain("--queue-functions");
});

describeWithPostgres("an inbox in a changed database", () => {
  test.each(["before", "after"])(
    "row security from %s the node's start is named by the log, inbox and doctor, and their policy lets the call run",
    async (when) => {
      const database = await inboxDatabase();
      const { owner, queue } = database;
      const { url } = await plainRole(database);
      await database.createInbox("lists/");
      const hide = () => owner(`ALTER TABLE ${INBOX} ENABLE ROW LEVEL SECURITY`);
      if (when === "before") await hide();
      const { node, log, run, findings, untilItems } = await startPod(url);
      if (when === "after") await until("it drains", () => log().includes("draining")).then(hide);
      await queue("lists/a", "1");
      const problem = `row security keeps this user from the rows of ${INBOX}`;
      await until("the log names the cause", () => log().includes(problem));
      expect(await run("inbox")).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(problem),
      });
      await expect(node.eraseActor("lists/a")).rejects.toThrow(problem);
      const [finding] = await findings();
      expect(finding).toStartWith(`FAIL ${problem}`);
      await owner(sqlOf(finding));
      if (when === "before") await node.stop();
      await (when === "before" ? (await startPod(url)).untilItems(1) : untilItems(1));
    },
  );

  test("the grants that a node prints include the inbox", async () => {
    const database = await inboxDatabase();
    await database.createInbox("lists/");
    const { url } = await plainRole(database, false);
    await database.owner(sqlOf(await startPod(url).then(String, String)));
    await database.queue("lists/a", "1");
    expect(await (await startPod(url)).untilItems(1)).toEqual([1]);
  });

  test.each([INBOX, `${INBOX}_seq_seq`])(
    "doctor warns if a dump cannot read %s",
    async (relation) => {
      const { url, name, createInbox, owner } = await inboxDatabase();
      await createInbox("lists/");
      await owner(`REVOKE SELECT ON ${relation} FROM ${name}`);
      await owner(`GRANT SELECT (id) ON ${INBOX} TO ${name}`);
      expect((await cli(["doctor", "--store", url])).stdout).toContain(
        `cannot read ${relation.replace("hedgerow.", "")}, so its pg_dump`,
      );
    },
  );

  test.each(["a node", "schema apply"])(
    "after the schema is renamed, %s repairs its functions, and doctor names one in another schema",
    async (repairer) => {
      const { url, owner, service, createInbox, printInbox } = await inboxDatabase();
      await createInbox("lists/");
      await owner(await printInbox("lists/", "public.outside"));
      await owner("ALTER SCHEMA hedgerow RENAME TO renamed");
      const store = url.replace("=hedgerow", "=renamed");
      if (repairer === "a node") await (await startPod(store)).node.stop();
      else await cli(["schema", "apply", "--store", store]);
      await service("SELECT renamed.queue('lists/a', '1')");
      const { untilItems, findings } = await startPod(store);
      await untilItems(1);
      expect((await findings())[0]).toContain("hedgerow schema inbox lists/ public.outside");
    },
  );

  test("after a move to a logical replica whose clock is behind, a key's calls keep their order", async () => {
    const server = await PostgresServer.start({ wal_level: "logical" });
    atEnd(() => server[Symbol.asyncDispose]());
    const { name, url, urlOf, serviceRole, superuser, createInbox, queue } =
      await inboxDatabase(server);
    await createInbox("lists/");
    const inAnHour = (Date.now() + 3_600_000) * 1_000;
    await superuser(`SELECT setval('${INBOX}_seq_seq', ${inAnHour})`);
    for (const item of ["1", "2", "3"]) await queue("lists/a", item);

    const moved = (text: string) => text.replace(`${server.host}/${name}`, `${server.host}/moved`);
    const [from, bin] = [urlOf("postgres"), findPostgres() ?? ""];
    await server.sql(`CREATE DATABASE moved OWNER ${name}`);
    await $`${join(bin, "pg_dump")} --schema-only ${from} | ${join(bin, "psql")} -q ${moved(from)}`.quiet();
    await superuser("CREATE PUBLICATION everything FOR ALL TABLES");
    // Within one server, a subscription cannot create its own slot.
    await superuser("SELECT pg_create_logical_replication_slot('move', 'pgoutput')::text");
    const target = sessionAt(moved(from));
    await target(
      `CREATE SUBSCRIPTION move CONNECTION '${from}' PUBLICATION everything WITH (create_slot = false)`,
    );
    const copying = "SELECT FROM pg_subscription_rel WHERE srsubstate NOT IN ('r', 's')";
    await until("the rows are copied", async () => (await target(copying)).length === 0);
    await target("DROP SUBSCRIPTION move");

    await queue("lists/a", "4", sessionAt(moved(urlOf(serviceRole))));
    expect(await (await startPod(moved(url))).untilItems(4)).toEqual([1, 2, 3, 4]);
  });
});
