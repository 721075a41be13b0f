// Queued calls through each driver of the guide, on a database that is set up as the manual says.
import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { actor, attach, method } from "../../../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { until } from "../../../kit/wait.ts";
import { managedPostgres } from "../managed-postgres.ts";
import { ROOT } from "../manual.ts";
import { blockWith, runCommands } from "../shell.ts";
import { installedPython } from "../test-program.ts";
import { installPackages } from "./install-packages.ts";

setDefaultTimeout(420_000); // a test may install packages, or build Go's client

const GUIDE = "docs/guide/your-tables.md";
const PROGRAMS = join(import.meta.dir, "drivers");
const WAIT_MS = 60_000;
const DRIVERS = [
  ["psycopg", "sign_up.py"],
  ["SQLAlchemy", "sign_up.py"],
  ["Django", "sign_up.py"],
  ["pg", "sign-up.mjs"],
  ["pgx", "signup.go"],
  ["database/sql", "signup.go"],
] as const;

/** Has the drivers' placeholders, and characters that quoting or `jsonb` would spoil. */
const AWKWARD_NOTE = "%s $1 :id ? ' \" \\ \0 é 🌳";
/** Each inserts its customer, and queues its note for one actor. That actor's calls run in order, so none can follow the last. */
const TRANSACTIONS = [
  { customer: "1", note: AWKWARD_NOTE, commits: true },
  { customer: "2", note: "rolled back", commits: false },
  { customer: "3", note: "last", commits: true },
];

const Subscription = actor({
  prefix: "subscriptions/",
  initial: { notes: [] as string[] },
  methods: { note: method([String], ({ notes }, _step, note) => notes.push(note)) },
});

async function commandOf(program: (typeof DRIVERS)[number][1]): Promise<string[]> {
  switch (program) {
    case "sign_up.py":
      return [
        "env",
        `PYTHONPATH=${await installPackages("python")}/packages`,
        await installedPython(),
        program,
      ];
    case "sign-up.mjs":
      return ["env", `NODE_PATH=${await installPackages("pg")}/node_modules`, "node", program];
    case "signup.go":
      return ["go", "run", program];
  }
}

test.each([...DRIVERS])("the program for %s has the guide's statement", async (driver, program) => {
  const row = new RegExp(`^\\|[^|]*\\b${driver}\\b[^|]*\\| \`(.+)\``, "m");
  const [, statement = "a row of the guide"] =
    row.exec(await Bun.file(join(ROOT, GUIDE)).text()) ?? [];
  expect(await Bun.file(join(PROGRAMS, program)).text()).toContain(statement);
});

test.each([...DRIVERS])(
  "through %s, the role of the nodes' flag commits and rolls back calls with its rows",
  async (driver, program) => {
    const command = await commandOf(program);
    const folder = await temporaryFolder();
    const { admin, host, env } = await managedPostgres();
    const store = `postgres://hedgerow@${host}/my_database?schema=hedgerow`;
    const run = (commands: string) =>
      runCommands(commands, folder, { ...env, HEDGEROW_STORE: store });
    await admin(blockWith("docs/operate/deploy.md", "CREATE ROLE"));
    await admin(
      "CREATE ROLE billing LOGIN; CREATE TABLE customers (id text); GRANT INSERT ON customers TO billing",
    );
    const flags = blockWith(GUIDE, "--inbox").trim().split(" ").slice(2);
    const { url } = await serve(folder, ["--store", store, ...flags]);
    const node = await attach(url, { actors: [Subscription], timeoutMs: WAIT_MS });
    atEnd(() => node.close());

    await Bun.$`${command} ${driver}`.cwd(PROGRAMS).env({
      ...process.env,
      DATABASE_URL: `postgres://billing@${host}/my_database?sslmode=disable`,
      TRANSACTIONS: JSON.stringify(TRANSACTIONS),
    });
    const notes = async () => (await node.actor(Subscription, "ann").state()).notes;
    await until("the last call has run", async () => (await notes()).includes("last"), WAIT_MS);
    expect(await notes()).toEqual([AWKWARD_NOTE, "last"]);
    expect(await run("psql my_database -Atc 'SELECT id FROM customers ORDER BY id'")).toBe(
      "1\n3\n",
    );
  },
);
