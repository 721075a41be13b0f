// The SQL of `hedgerow schema inbox`, as an administrator runs it and a service calls its function.
import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { connectorOf, standaloneLane } from "../../../../src/store/postgres/open.ts";
import { findOwnerProblem } from "../../../../src/store/postgres/schema/object-owners.ts";
import { qualifyTables } from "../../../../src/store/postgres/schema/tables.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { INBOX, inboxDatabase } from "../../../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };

describeWithPostgres("the SQL of an inbox", () => {
  test("a message is stored as it was given, and an invalid call is refused in one line", async () => {
    const { createInbox, queue, rows } = await inboxDatabase();
    await createInbox("subs/");
    const message = String.raw`{"args": [1.0, 1e999, "\u0000\ud800"]}`;
    const id = await queue("subs/1", message);
    await queue("subs/".padEnd(900, "x"), "1".padEnd(65_536));
    for (const [key, text, errno, problem] of [
      ["subs-admin/\n1", "{}", "22023", 'does not begin with "subs/"'],
      ["subs/", "{}", "22023", "is only the prefix"],
      [null, "{}", "22023", "is NULL"],
      ["subs/1", null, "22023", "is NULL"],
      ["subs/1", "start", "22023", "is not valid JSON"],
      ["subs/1", "[".repeat(65_000), "22023", "is not valid JSON"],
      [`subs/${"é".repeat(448)}`, "{}", "54000", "has 901 bytes"],
      ["subs/1", "1".padEnd(65_537), "54000", "has 65537 bytes"],
    ] as const) {
      const line = expect.stringMatching(new RegExp(`^hedgerow: .*${problem}.*: .+$`));
      expect(await queue(key, text).catch((error) => error)).toMatchObject({
        errno,
        message: line,
      });
    }
    expect(await rows()).toMatchObject([{ id, key: "subs/1", message }, {}]);
  });

  test("run by a superuser, it gives its objects to the log table's owner, and ignores default privileges", async () => {
    const { name, serviceRole, superuser, service, printInbox, queue } = await inboxDatabase();
    for (const kind of ["TABLES", "SEQUENCES", "FUNCTIONS"])
      await superuser(`ALTER DEFAULT PRIVILEGES GRANT ALL ON ${kind} TO ${serviceRole}`);
    await superuser(await printInbox("subs/", "queue"));
    await superuser(`GRANT USAGE ON SCHEMA hedgerow TO ${serviceRole}`);
    expect(
      await superuser(`SELECT relowner::regrole::text AS owner FROM pg_class WHERE relname LIKE '%inbox%'
        UNION SELECT proowner::regrole::text FROM pg_proc WHERE proname = 'queue'`),
    ).toEqual([{ owner: name }]);
    await expect(queue("subs/1", "{}")).rejects.toThrow("permission denied");
    for (const relation of [INBOX, `${INBOX}_seq_seq`])
      await expect(service(`SELECT FROM ${relation}`)).rejects.toThrow("permission denied");
  });

  test("further runs wait for no open transaction, keep the grants, and never change a function's prefix", async () => {
    const { owner, service, createInbox, printInbox, queue, rows } = await inboxDatabase();
    await createInbox("subs/");
    await service("BEGIN");
    await queue("subs/1", "{}");
    await owner("SET lock_timeout = 1");
    const odd = "$body$%s\\é$hedgerow$/";
    await owner(await printInbox("subs/", "queue"));
    for (let run = 0; run < 2; run++) await owner(await printInbox(odd, "public.user"));
    await expect(owner(await printInbox("other/", "queue"))).rejects.toThrow("another prefix");
    await service("COMMIT");
    await queue("subs/2", "{}");
    await owner("SELECT public.user($1, '{}')", [`${odd}3`]);
    expect((await rows()).map(({ key }) => key)).toEqual(["subs/1", "subs/2", `${odd}3`]);
  });

  test("a run for another schema's tables takes over a function only if its inbox is gone", async () => {
    const { url, owner, printInbox, rows } = await inboxDatabase();
    await owner(await printInbox("subs/", "public.queue"));
    const staging = ["--store", url.replace("schema=hedgerow", "schema=staging")];
    await cli(["schema", "apply", ...staging]);
    const { stdout } = await cli(["schema", "inbox", "subs/", "public.queue", ...staging]);
    await expect(owner(stdout)).rejects.toThrow('queues calls in hedgerow."logtable_inbox"');
    await owner("SELECT public.queue('subs/1', '{}')");
    expect(await rows()).toHaveLength(1);

    await owner("DROP SCHEMA hedgerow CASCADE");
    await owner(stdout);
    await owner("SELECT public.queue('subs/2', '{}')");
    expect(await owner("SELECT key FROM staging.logtable_inbox")).toEqual([{ key: "subs/2" }]);
  });

  test("doctor's repair of a login that owns the tables also moves the inbox and its function", async () => {
    const { name, url, superuser, createInbox, queue, rows } = await inboxDatabase();
    await createInbox("subs/");
    await superuser(`CREATE ROLE ${name}_pod LOGIN IN ROLE ${name}; REASSIGN OWNED BY ${name} TO ${name}_pod;
      ALTER DATABASE ${name} OWNER TO ${name}; ALTER SCHEMA hedgerow OWNER TO ${name}`);
    const lane = standaloneLane(connectorOf({ ...TABLES, url, runtime: systemRuntime() }));
    const problem = await findOwnerProblem(lane, qualifyTables(TABLES, "hedgerow"), {}).finally(
      () => lane.close(),
    );
    await superuser(`${problem?.fix.replace(/^.*? run /, "")}; DROP ROLE ${name}_pod`);
    await queue("subs/1", "{}");
    expect(await rows()).toHaveLength(1);
  });

  test("a function whose owner may not write the tables is refused, and keeps its grants through the advice", async () => {
    const { name, superuser, createInbox, printInbox, queue, rows } = await inboxDatabase();
    await createInbox("subs/");
    await superuser(`CREATE ROLE ${name}_old; ALTER FUNCTION hedgerow.queue OWNER TO ${name}_old`);
    const statement = await printInbox("subs/", "queue");
    const fix = `ALTER FUNCTION hedgerow.queue(text, text) OWNER TO ${name}`;
    await expect(superuser(statement)).rejects.toThrow(`run ${fix}`);
    await superuser(fix);
    await superuser(statement);
    await queue("subs/1", "{}");
    expect(await rows()).toHaveLength(1);
  });

  test("an administrator who is no superuser learns each grant that it lacks, and then gets its function in public", async () => {
    const { server, name, superuser, connect, printInbox, rows } = await inboxDatabase();
    const admin = `${name}_admin`;
    await server.sql(
      `CREATE ROLE ${admin} LOGIN CREATEROLE; ALTER DATABASE ${name} OWNER TO ${admin}`,
    );
    await superuser(`GRANT USAGE ON SCHEMA hedgerow TO ${admin}`);
    const session = connect(admin);
    const statement = await printInbox("subs/", "public.call_subs");
    for (const grant of [`GRANT ${name} TO ${admin}`, `GRANT CREATE ON SCHEMA public TO ${name}`]) {
      await expect(session(statement)).rejects.toThrow(`: run ${grant} first`);
      await superuser(grant);
    }
    await session(statement);
    await superuser(`REVOKE CREATE ON SCHEMA public FROM ${name}`);
    await session(statement); // replacing the function changes no owner
    await session("SELECT public.call_subs('subs/1', '{}')");
    expect(await rows()).toHaveLength(1);
  });

  test("after an insert whose trigger queues a call, lastval() is the new row's id", async () => {
    const { serviceRole, owner, service, createInbox } = await inboxDatabase();
    await createInbox("orders/");
    await owner(`CREATE TABLE public.orders (id serial); GRANT ALL ON public.orders, public.orders_id_seq TO ${serviceRole};
      CREATE FUNCTION public.ship() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN PERFORM hedgerow.queue('orders/' || NEW.id, '{}'); RETURN NEW; END $$;
      CREATE TRIGGER ship AFTER INSERT ON public.orders FOR EACH ROW EXECUTE FUNCTION public.ship()`);
    for (const [index, session] of [owner, service].entries()) {
      await session("INSERT INTO public.orders DEFAULT VALUES");
      expect(await session("SELECT lastval()::integer AS id")).toEqual([{ id: index + 1 }]);
    }
  });

  test("while the clock is behind the sequence, concurrent callers' calls keep their order", async () => {
    const { owner, connect, createInbox, rows } = await inboxDatabase();
    await createInbox("subs/");
    await owner(`SELECT setval('${INBOX}_seq_seq', ${(Date.now() + 3_600_000) * 1_000})`);
    const keys = ["subs/a", "subs/b", "subs/c", "subs/d"];
    const statement =
      "SELECT count(hedgerow.queue($1, n::text)) FROM generate_series(0, 1999) AS n";
    await Promise.all(keys.map((key) => connect()(statement, [key])));
    const stored = await rows();
    expect(new Set(stored.map(({ seq }) => seq)).size).toBe(8_000);
    for (const calls of Map.groupBy(stored, ({ key }) => key).values())
      expect(calls.every(({ message }, index) => message === `${index}`)).toBeTrue();
  });

  test("a call that sets the sequence keeps no other caller waiting", async () => {
    const { owner, service, createInbox, queue, rows } = await inboxDatabase();
    await createInbox("subs/");
    await service("BEGIN");
    await queue("subs/1", "1");
    await owner(`SELECT setval('${INBOX}_seq_seq', 1); SET lock_timeout = 1`);
    await queue("subs/1", "2", owner);
    await service("COMMIT");
    expect((await rows()).map(({ message }) => message)).toEqual(["1", "2"]);
  });

  test("without the log table, it says how to create that table", async () => {
    const { owner, printInbox } = await inboxDatabase();
    const statement = await printInbox("subs/", "queue", "--log-table", "absent");
    await expect(owner(statement)).rejects.toThrow("run `hedgerow schema apply` first");
  });
});
