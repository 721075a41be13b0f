import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../../src/cli/program.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { openSqlite } from "../../../src/store/sqlite/open.ts";
import { atEnd } from "../../kit/at-end.ts";
import { cliKit } from "../../kit/cli/cli-kit.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { freePortRange } from "../../kit/ports.ts";
import { ANY_PORTS, startProcess } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { conclusively, expectWithin, markTimed, Stopwatch } from "../../kit/real-time.ts";

const AT_ONCE_MS = 1_000;
/** Linux's list of locked files. Nothing else shows that a command waits for a SQLite file. */
const LOCKS = "/proc/locks";

/** A store that does not respond, and the environment of a command that uses this store. */
interface SilentStore {
  readonly url: string;
  readonly env: Readonly<Record<string, string>>;
  /** Resolves once a command waits for the store. */
  awaited(): Promise<unknown>;
}

/** An address that accepts connections and never responds. */
function silentSpanner(): SilentStore {
  const { promise, resolve } = Promise.withResolvers<void>();
  const socket = { data: () => resolve() };
  const listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  atEnd(() => listener.stop(true));
  return {
    url: "spanner:projects/p/instances/inst/databases/data",
    env: { SPANNER_EMULATOR_HOST: `127.0.0.1:${listener.port}` },
    awaited: () => promise,
  };
}

/** A file that another process has locked. */
async function lockedSqlite(folder: string): Promise<SilentStore> {
  const path = join(folder, "locked.db");
  const tables = { lockTable: "locktable", logTable: "logtable" };
  await (await openSqlite({ path, ...tables, runtime: systemRuntime() })).close();
  const database = new Database(path);
  atEnd(() => database.close());
  database.run("BEGIN IMMEDIATE");
  return { url: `sqlite:${path}`, env: {}, awaited: () => until(() => isOpenElsewhere(path)) };
}

/** Whether another process has the SQLite file open. Each connection to a file with a WAL holds a read lock on it. */
function isOpenElsewhere(path: string): boolean {
  const readLock = new RegExp(`READ +(\\d+) \\S+:${statSync(path, { bigint: true }).ino} `, "g");
  const locks = [...readFileSync(LOCKS, "utf8").matchAll(readLock)];
  return locks.some(([, pid]) => Number(pid) !== process.pid);
}

const port = freePortRange(2);
const dev = ["dev", "--nodes", "1", "--peer-port", `${port}`, "--http-port", `${port + 1}`];
const COMMANDS = [["serve", ...ANY_PORTS], dev, ["doctor", ...ANY_PORTS]];
const STORE_COMMANDS = [
  ["ca", "rotate"],
  ["schema", "apply"],
  ["schema", "upgrade"],
  ["shards", "set", "7"],
];
const INTERRUPTED = /^hedgerow [a-z ]+: stopped before the end: .* \(canceled\)\n$/;

for (const [kind, open, commands] of [
  ["a silent Spanner", silentSpanner, [...COMMANDS, ...STORE_COMMANDS]],
  ["a locked SQLite file", lockedSqlite, COMMANDS],
] as const) {
  markTimed(() => {
    test.skipIf(open === lockedSqlite && !existsSync(LOCKS)).each(commands)(
      `SIGTERM while %s waits for ${kind} ends it at once, and fails it unless it runs until it is stopped`,
      (...argv) =>
        conclusively(async () => {
          const folder = await testFolder();
          const store = await open(folder);
          const command = startProcess([...argv, "--store", store.url], folder, store.env);
          await store.awaited();
          const stopwatch = new Stopwatch();
          command.child.kill("SIGTERM");
          expect([await command.ended(), command.stderr]).toEqual(
            argv[0] === "serve" || argv[0] === "dev"
              ? [0, expect.not.stringContaining(": ")]
              : [1, expect.stringMatching(INTERRUPTED)],
          );
          expectWithin("the end", stopwatch.read(), AT_ONCE_MS);
        }),
    );
  });
}

test("schema apply says that it waits for a database that does not respond", async () => {
  const listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  atEnd(() => listener.stop(true));
  const store = `postgres://127.0.0.1:${listener.port}/shop`;
  const { context, written, stop } = cliKit(["schema", "apply", "--store", store]);
  const { clock } = context.runtime;
  const schedule = (ms: number, run: () => void) => clock.schedule(ms === 30_000 ? 0 : ms, run);
  const runtime = { ...context.runtime, clock: { ...clock, schedule } };
  const ended = runProgram({ ...context, runtime });
  await until("it writes a line", () => written.stderr !== "");
  expect(written.stderr).toStartWith(`waiting for ${store}: `);
  stop.abort();
  expect(await ended).toBe(1);
});

test("a drill that is stopped before its end fails", async () => {
  const { context, written, stop } = cliKit(["drill"]);
  stop.abort();
  expect(await runProgram(context)).toBe(1);
  expect(written.stderr).toContain("hedgerow drill: stopped before the end: ");
});
