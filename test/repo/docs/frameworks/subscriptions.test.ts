// examples/subscriptions in each language, with a real node and PostgreSQL, and the traps of the guide's recipes.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { cp, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { actor, attach, connect, method } from "../../../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { findPostgres, PostgresServer } from "../../../kit/postgres/server.ts";
import { restoreState } from "../../../kit/restore-state.ts";
import { failureOf, until } from "../../../kit/wait.ts";
import { ROOT } from "../manual.ts";
import { blockWith, runCommands } from "../shell.ts";
import { installedPython } from "../test-program.ts";
import { installPackages } from "./install-packages.ts";

setDefaultTimeout(420_000); // a test may install packages, or build Go's client

const EXAMPLE = join(ROOT, "examples/subscriptions");
const GUIDE = "docs/guide/billing.md";
const RUNBOOK = "docs/operate/runbook.md";
const PREFIX = "subscriptions/";
const WAIT_MS = 60_000;
const DAY_MS = 86_400_000;
const LANGUAGES = ["Python", "Go", "TypeScript"] as const;

type Language = (typeof LANGUAGES)[number];

/** Prepares the copy of the example in `folder`, and returns the command that serves it. */
async function commandOf(language: Language, folder: string, port: number): Promise<string[]> {
  switch (language) {
    case "Python": {
      const packages = `PYTHONPATH=${join(await installPackages("python"), "packages")}`;
      const uvicorn = ["-m", "uvicorn", "main:app", "--port", `${port}`];
      return ["env", packages, await installedPython(), ...uvicorn];
    }
    case "Go": {
      const binary = join(folder, "service");
      await Bun.$`go build -buildvcs=false -o ${binary} ./go`.cwd(EXAMPLE);
      return [binary];
    }
    case "TypeScript":
      await mkdir(join(folder, "node_modules"));
      await symlink(join(ROOT, "clients/node"), join(folder, "node_modules/hedgerow-client"));
      return [process.execPath, "main.ts"];
  }
}

/** A payment service that records the idempotency key of each request. Like Stripe, it replays a key's first response. */
function startBank() {
  const bank = { declines: false, losesResponses: false, keys: [] as string[], charges: 0 };
  const statuses = new Map<string, number>();
  const server = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch(request) {
      const key = `${request.headers.get("idempotency-key")}`;
      bank.keys.push(key);
      if (!statuses.has(key) && !bank.declines) bank.charges++;
      const status = statuses.getOrInsert(key, bank.declines ? 402 : 200);
      return new Response("", { status: bank.losesResponses ? 504 : status });
    },
  });
  atEnd(() => server.stop(true));
  return { bank, chargesUrl: server.url.href };
}

/** Starts the example with all that it needs. */
async function startService(language: Language) {
  const folder = await temporaryFolder();
  await cp(EXAMPLE, folder, { recursive: true });
  const port = freePort();
  const command = await commandOf(language, folder, port);

  const database = await PostgresServer.start();
  atEnd(() => database[Symbol.asyncDispose]());
  // The guide's setup prints the flags of its nodes, in place of starting three. `dev` adds `--queue-functions`.
  const setup = blockWith(GUIDE, "hedgerow dev --workers", {
    "postgres://postgres@localhost/shop": database.url,
    "hedgerow dev": "echo",
  });
  const printed = await runCommands(setup, folder, {
    PATH: `${findPostgres()}:${process.env.PATH}`,
  });
  const flags = printed.slice(printed.lastIndexOf("--workers")).trim().split(" ");
  const { bank, chargesUrl } = startBank();
  // As in the deploy guide, the service has a token for its prefix alone.
  const [token, serviceToken] = [crypto.randomUUID(), crypto.randomUUID()];
  await Bun.write(
    join(folder, "tokens"),
    `rw ${token}\nscope billing ${serviceToken} rw:${PREFIX}*`,
  );
  const { url } = await serve(folder, [
    ...flags,
    "--queue-functions",
    "--client-token-file",
    "tokens",
  ]);
  const env = {
    HEDGEROW_SERVER: url,
    HEDGEROW_TOKEN: token,
    PORT: `${port}`,
    CHARGES_URL: chargesUrl,
    DATABASE_URL: `${database.url}?sslmode=disable`,
  };
  const program = startProcess([], folder, { ...env, HEDGEROW_TOKEN: serviceToken }, command);
  const cluster = connect(url, { token, timeoutMs: WAIT_MS });
  atEnd(() => cluster.close());

  const read = async (key: string) => JSON.parse((await cluster.getEntry(key))?.value ?? "{}");
  const inspect = (id: string) => cluster.inspectActor(PREFIX + id);
  const attemptsOf = async (id: string, name: string) =>
    (await inspect(id)).activities.find((each) => each.name === name)?.attempts ?? 0;
  const waitFor = (what: string, condition: () => unknown) =>
    until(what, condition, WAIT_MS).catch((cause) => {
      throw new Error(`${cause}, after this output:\n${program.stderr}`, { cause });
    });
  return {
    bank,
    cluster,
    database,
    port,
    attemptsOf,
    waitFor,
    restore: (key: string, value: string) => restoreState(url, key, value, token),
    run: (commands: string) => runCommands(commands, folder, env),
    /** Posts JSON to the service once it listens, and returns the response's status. */
    async post(path: string, json: object): Promise<number> {
      const origin = `http://127.0.0.1:${port}`;
      await waitFor("the service listens", () => fetch(origin).catch(() => null));
      const headers = { "content-type": "application/json" };
      return (await fetch(origin + path, { method: "POST", headers, body: JSON.stringify(json) }))
        .status;
    },
    rowsOf: async (table: string) => [
      ...(await database.sql(`SELECT * FROM ${table} ORDER BY 1, 2`)),
    ],
    stateOf: (id: string) => read(PREFIX + id),
    start: (id: string) => cluster.sendToOwner(PREFIX + id, '{"method":"start","args":[]}'),
    close: (id: string) => cluster.sendToOwner(PREFIX + id, '{"method":"close","args":[]}'),
    /** The days until each pending alarm. */
    async daysOf(id: string): Promise<Record<string, number>> {
      const { alarms } = await inspect(id);
      const daysUntil = (time: Date | null) => Math.round((Number(time) - Date.now()) / DAY_MS);
      return Object.fromEntries(alarms.map(({ name, time }) => [name, daysUntil(time)]));
    },
    /** Makes an alarm due, in place of a wait or a lost commit, and waits until its step is stored. */
    async fire(id: string, name: string): Promise<void> {
      await cluster.update(`__timers/${PREFIX}${id}`, (alarms = "{}") =>
        JSON.stringify({ ...JSON.parse(alarms), [name]: { at: 0 } }),
      );
      await waitFor(`${name} has fired`, async () => {
        const alarm = (await read(`__timers/${PREFIX}${id}`))[name];
        return alarm === undefined || alarm.at > Date.now() + DAY_MS / 2;
      });
    },
    /** Waits until the service's table has this status, and the actor has no more rows to write. */
    untilRowHas: (id: string, status: string) =>
      waitFor(`the row of ${id} is ${status}`, async () => {
        const query = "SELECT status FROM subscriptions WHERE key = $1";
        const [row] = await database.sql(query, [PREFIX + id]);
        const { is_saving, unsaved_invoices } = await read(PREFIX + id);
        return row?.status === status && !is_saving && unsaved_invoices === 0;
      }),
  };
}

describe.each([...LANGUAGES])("%s", (language) => {
  test("a sign-up stores the customer and starts the subscription once, or does neither", async () => {
    const { database, port, post, rowsOf, run, stateOf, untilRowHas } =
      await startService(language);
    const signUp = (id: string) => post("/customers", { id, email: `${id}@example.com` });
    await database.sql("ALTER FUNCTION hedgerow.queue_subscriptions RENAME TO missing");
    expect([await signUp("ann"), await signUp(""), await rowsOf("customers")]).toEqual([
      500,
      422,
      [],
    ]);
    await database.sql("ALTER FUNCTION hedgerow.missing RENAME TO queue_subscriptions");

    // This constraint fails bob's commit, after his call was queued.
    await database.sql("CREATE TABLE invited (id text PRIMARY KEY)");
    await database.sql("INSERT INTO invited VALUES ('ann')");
    await database.sql(
      "ALTER TABLE customers ADD FOREIGN KEY (id) REFERENCES invited INITIALLY DEFERRED",
    );
    expect(await signUp("bob")).toBe(500);
    const commands = blockWith(GUIDE, "curl", { "localhost:3000": `127.0.0.1:${port}` });
    const [curl = "", show = ""] = commands.split("\n");
    await run(curl);
    await untilRowHas("ann", "trial");
    expect(await run(show)).toContain("renew");
    expect(await signUp("ann")).toBe(200);
    expect(await rowsOf("customers")).toEqual([{ id: "ann", email: "ann@example.com" }]);
    expect([await rowsOf("hedgerow.logtable_inbox"), await stateOf("bob")]).toEqual([[], {}]);
  });

  test("a queued call uses no attempt while its worker lacks the method, a parameter or the version", async () => {
    const { cluster, database, restore, start, waitFor } = await startService(language);
    await start("ann"); // the service has attached
    await cluster.put(`${PREFIX}version`, '{"__hedgerow_version":2}');
    await restore(`${PREFIX}failure`, "no JSON");
    const calls = {
      failure: { method: "start" },
      method: { method: "pause" },
      parameter: { method: "start", args: [1] },
      rejection: { method: "close" },
      version: { method: "start" },
    };
    for (const [id, call] of Object.entries(calls))
      await database.sql("SELECT hedgerow.queue_subscriptions($1, $2)", [
        PREFIX + id,
        JSON.stringify(call),
      ]);
    const tried = () =>
      database.sql(`
        SELECT CASE WHEN rejected THEN 'rejected' WHEN attempts > 0 THEN 'failed' ELSE 'waits' END AS outcome
        FROM hedgerow.logtable_inbox WHERE error IS NOT NULL ORDER BY key`);
    await waitFor("each call was tried", async () => (await tried()).length === 5);
    const outcomes = Array.from(await tried(), ({ outcome }) => outcome);
    expect(outcomes).toEqual(["failed", "waits", "waits", "rejected", "waits"]);
  });

  test("each payment gets one invoice, and a closed subscription stays until all are saved", async () => {
    const service = await startService(language);
    const { attemptsOf, database, fire, rowsOf, stateOf, waitFor } = service;
    await database.sql("ALTER TABLE invoices ADD CONSTRAINT no_first CHECK (number <> 1)");
    await service.start("ann");
    for (const months of [1, 2]) {
      await fire("ann", "renew");
      await waitFor("a payment", async () => (await stateOf("ann")).paid_months === months);
    }
    await waitFor("the second invoice", async () => (await rowsOf("invoices")).length === 1);
    await waitFor("a retry", async () => (await attemptsOf("ann", "save_invoice")) > 1);
    await service.close("ann");
    await waitFor("the row is saved", async () => !(await stateOf("ann")).is_saving);
    await fire("ann", "remove");
    expect(await service.daysOf("ann")).toEqual({ remove: 1 });
    await database.sql("ALTER TABLE invoices DROP CONSTRAINT no_first");
    await service.untilRowHas("ann", "closed");
    expect(await rowsOf("invoices")).toEqual(
      [1, 2].map((number) => ({ customer: "ann", number, cents: 900 })),
    );
  });

  test("a declined charge is made again a day later with a new key, while another alarm suspends the subscription", async () => {
    const service = await startService(language);
    const { bank, daysOf, fire, untilRowHas } = service;
    await service.start("ann");
    await untilRowHas("ann", "trial");
    expect(await daysOf("ann")).toEqual({ renew: 14 });

    bank.declines = true;
    await fire("ann", "renew");
    await service.waitFor("a decline", async () => (await service.stateOf("ann")).declines === 1);
    expect(await daysOf("ann")).toEqual({ collect: 1, suspend: 7 });
    await fire("ann", "suspend");
    await untilRowHas("ann", "suspended");

    bank.declines = false;
    await fire("ann", "collect");
    await untilRowHas("ann", "active");
    expect(new Set(bank.keys).size).toBe(2);
    expect([await daysOf("ann"), bank.charges]).toEqual([{ renew: 30 }, 1]);
  });

  test("a charge whose response is lost is retried with its key, and is paid once", async () => {
    const { bank, daysOf, fire, start, untilRowHas, waitFor } = await startService(language);
    await start("ann");
    bank.losesResponses = true;
    await fire("ann", "renew");
    await waitFor("a retry", () => bank.keys.length > 1);
    bank.losesResponses = false;
    await untilRowHas("ann", "active");
    expect([new Set(bank.keys).size, bank.charges]).toEqual([1, 1]);

    await fire("ann", "renew");
    await waitFor("a payment", async () => (await daysOf("ann")).renew === 30);
    await untilRowHas("ann", "active");
    expect([await daysOf("ann"), bank.charges]).toEqual([{ renew: 30 }, 2]);
  });

  test("a close after a lost response waits for the charge's result, and a close between charges cancels the next", async () => {
    const service = await startService(language);
    const { bank, close, daysOf, fire, start, stateOf, untilRowHas, waitFor } = service;
    for (const [id, declines, recorded] of [
      ["ann", false, { paid_months: 1, declines: 0 }],
      ["bob", true, { paid_months: 0, declines: 1 }],
    ] as const) {
      Object.assign(bank, { declines, losesResponses: true, keys: [] });
      await start(id);
      await fire(id, "renew");
      await waitFor("a charge", () => bank.keys.length > 0);
      await close(id);
      expect(Object.keys(await daysOf(id))).not.toContain("remove");
      bank.losesResponses = false;
      await untilRowHas(id, "closed");
      expect(await stateOf(id)).toMatchObject(recorded);
      expect(await daysOf(id)).toEqual({ remove: 30 });
    }

    await start("cy");
    await fire("cy", "renew");
    await waitFor("a decline", async () => (await stateOf("cy")).declines === 1);
    await close("cy");
    await untilRowHas("cy", "closed");
    expect([await daysOf("cy"), bank.charges]).toEqual([{ remove: 30 }, 1]);
  });

  test("after a revert of the state, the row follows the next change, or the runbook's command if that state was saving", async () => {
    const { cluster, close, fire, run, start, stateOf, untilRowHas } = await startService(language);
    await start("ann");
    await untilRowHas("ann", "trial");
    const trial = await stateOf("ann");
    for (const [is_saving, update, status] of [
      [false, () => close("ann"), "closed"],
      [true, () => run(blockWith(RUNBOOK, "refresh_row", { "subs/1": `${PREFIX}ann` })), "trial"],
    ] as const) {
      await fire("ann", "suspend");
      await untilRowHas("ann", "suspended");
      await cluster.put(`${PREFIX}ann`, JSON.stringify({ ...trial, is_saving }));
      await update();
      await untilRowHas("ann", status);
    }
  });

  test("a call with a mistyped id is rejected, and stores no actor", async () => {
    const { cluster, start } = await startService(language);
    await start("ann");
    for (const method of ["close", "refresh_row"]) {
      const call = cluster.sendToOwner(`${PREFIX}nan`, JSON.stringify({ method, args: [] }));
      expect(await failureOf(call)).toMatchObject({ rejection: { code: "not_started" } });
    }
    expect(await cluster.getEntry(`${PREFIX}nan`)).toBeUndefined();
  });

  test("a closed subscription is deleted only after its row", async () => {
    const service = await startService(language);
    const { attemptsOf, database, stateOf, waitFor } = service;
    await service.start("ann");
    await service.close("ann");
    await service.untilRowHas("ann", "closed");
    expect(await service.daysOf("ann")).toEqual({ remove: 30 });

    await database.sql("ALTER TABLE subscriptions RENAME TO missing");
    await service.fire("ann", "remove");
    await waitFor("a retry", async () => (await attemptsOf("ann", "delete_row")) > 1);
    expect(await stateOf("ann")).toMatchObject({ status: "closed" });
    await database.sql("ALTER TABLE missing RENAME TO subscriptions");
    await waitFor("the deletion", async () => (await stateOf("ann")).status === undefined);
    const rows = [...(await database.sql("SELECT key FROM subscriptions"))];
    expect([rows, await stateOf("ann")]).toEqual([[], {}]);
  });

  test("the row catches up after its table was missing, and a late write keeps a newer row", async () => {
    const service = await startService(language);
    const { attemptsOf, database, fire, stateOf, untilRowHas, waitFor } = service;
    await database.sql("ALTER TABLE subscriptions RENAME TO missing");
    await service.start("ann");
    await waitFor("a retry", async () => (await attemptsOf("ann", "save_row")) > 1);
    await fire("ann", "suspend");
    expect((await service.cluster.inspectActor(`${PREFIX}ann`)).activities).toHaveLength(1);
    await database.sql("ALTER TABLE missing RENAME TO subscriptions");
    await untilRowHas("ann", "suspended");

    await database.sql("UPDATE subscriptions SET status = 'newer', revision = 2 * revision");
    await service.close("ann");
    await waitFor("the write", async () => !(await stateOf("ann")).is_saving);
    expect([...(await database.sql("SELECT status FROM subscriptions"))]).toEqual([
      { status: "newer" },
    ]);
  });
});

test("in FastAPI, a webhook that came too early takes effect once in its retries, and the route lists the actors", async () => {
  const { port, post, start, stateOf, waitFor } = await startService("Python");
  const probe = () => fetch(`http://127.0.0.1:${port}/ready`).catch(() => null);
  await waitFor("the service is ready", async () => (await probe())?.ok);
  const cancel = () => post("/webhooks/cancellation", { id: "event-1", customer: "ann" });
  expect(await cancel()).toBe(404);
  await Promise.all(["ann", "bob"].map(start));
  expect(await cancel()).toBe(200);
  const closed = await stateOf("ann");
  expect([await cancel(), await stateOf("ann")]).toEqual([200, closed]);
  const listed = await fetch(`http://127.0.0.1:${port}/subscriptions`);
  expect(await listed.json()).toEqual({ ann: "closed", bob: "trial" });
});

test("two actors whose alarms call each other block until a call times out", async () => {
  const bothRun = Promise.withResolvers<void>();
  const firstCall = Promise.withResolvers<unknown>();
  let running = 0;
  const Friend = actor({
    prefix: "friends/",
    initial: { friend: "" },
    methods: {
      befriend: method([String], (state, step, friend) => {
        state.friend = friend;
        step.setAlarm(0, "greet");
      }),
      hello: method([], () => "hello"),
    },
    alarms: {
      greet: {
        timeoutMs: 2 * WAIT_MS,
        async run({ friend }, step): Promise<void> {
          if (++running === 2) bothRun.resolve();
          await bothRun.promise;
          const call = step.node.actor(Friend, friend).with({ timeoutMs: 2_000 }).hello();
          firstCall.resolve(await call.catch((error: unknown) => error));
        },
      },
    },
  });
  const { url } = await serve(await temporaryFolder(), ["--state-prefix", Friend.prefix]);
  const node = await attach(url, { actors: [Friend], timeoutMs: WAIT_MS });
  atEnd(() => node.close());
  await node.actor(Friend, "ann").befriend("bob");
  await node.actor(Friend, "bob").befriend("ann");
  expect(await firstCall.promise).toMatchObject({ code: "timeout" });
});
