// Moves a million keys from a document in etcd's format to SQLite, and from there to PostgreSQL.
import { expect, test } from "bun:test";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { until } from "../../kit/wait.ts";
import { managedPostgres } from "../../repo/docs/managed-postgres.ts";
import { BINARY } from "../processes.ts";

const KEYS = 1_000_000;
const TIMEOUT_MS = 900_000;
/** Bound of each command's resident memory, for any number of keys. */
const MAX_MEMORY_MB = 200;

const keyAt = (n: number) => `tenants/${String(n).padStart(7, "0")}`;
const valueAt = (n: number) => `größe ${n} `.padEnd(62, "v");

/** Writes one line of JSON, as etcdctl does. */
async function writeEtcdDocument(path: string): Promise<void> {
  const writer = Bun.file(path).writer();
  writer.write('{"header":{"revision":1},"kvs":[');
  for (let n = 0; n < KEYS; n++) {
    const [key, value] = [keyAt(n), valueAt(n)].map((text) => Buffer.from(text).toBase64());
    const item = JSON.stringify({ key, create_revision: n, mod_revision: n, version: 1, value });
    await writer.write(n === 0 ? item : `,${item}`);
  }
  writer.write(`],"count":${KEYS}}\n`);
  await writer.end();
}

/** Number of an export's keys that are in their place, with their values. */
async function countRightKeys(path: string): Promise<number> {
  const lines = (await Bun.file(path).text()).split("\n").slice(1, -2);
  expect(lines.length).toBe(KEYS);
  return lines.filter((line, n) => line === JSON.stringify({ key: keyAt(n), value: valueAt(n) }))
    .length;
}

/** Reads a process's peak resident memory until it ends. Its `maxRSS` would include the peak of this process before the fork. */
async function peakMemoryMb(child: Bun.Subprocess): Promise<number> {
  let peakKib = 0;
  while (child.exitCode === null && child.signalCode === null) {
    // The file or its line is missing once the process has ended.
    const status = await readFile(`/proc/${child.pid}/status`, "utf8").catch(() => "");
    peakKib = Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? peakKib);
    await Bun.sleep(10);
  }
  return (peakKib * 1024) / 1e6;
}

describeWithPostgres("moving keys", () => {
  test(
    `${KEYS} keys reach PostgreSQL with flat memory, although the import is killed halfway`,
    async () => {
      const folder = await temporaryFolder();
      const startNode = async (store: string) =>
        (await serve(folder, ["--store", store], [BINARY])).url;
      const source = await startNode("sqlite:source.db");
      const target = await startNode(
        `postgres://admin@${(await managedPostgres()).host}/my_database`,
      );
      const start = (server: string, argv: readonly string[]) =>
        startProcess([...argv, "--server", server], folder, {}, [BINARY]);
      const run = async (server: string, ...argv: string[]) => {
        const startedAt = performance.now();
        const command = start(server, argv);
        const [code, memoryMb] = await Promise.all([command.ended(), peakMemoryMb(command.child)]);
        expect(code, command.stderr).toBe(0);
        const seconds = (performance.now() - startedAt) / 1e3;
        console.log(`${argv.join(" ")}: ${seconds.toFixed(1)} s, ${memoryMb.toFixed(0)} MB`);
        expect(memoryMb).toBeWithin(10, MAX_MEMORY_MB);
        return command.stdout;
      };

      await writeEtcdDocument(join(folder, "etcd.json"));
      await run(source, "import", "etcd.json");
      await run(source, "export", "sqlite.jsonl");

      const killed = start(target, ["import", "sqlite.jsonl"]);
      const hasHalf = async () => {
        const response = await fetch(`${target}/get`, { method: "POST", body: keyAt(KEYS / 2) });
        return (await response.text()).includes(valueAt(KEYS / 2));
      };
      await until("half of the keys have arrived", hasHalf, TIMEOUT_MS);
      killed.child.kill("SIGKILL");
      expect(await killed.ended()).toBeNull();

      const { created, unchanged } = JSON.parse(
        await run(target, "import", "sqlite.jsonl", "--json"),
      );
      expect(created + unchanged).toBe(KEYS);
      expect(Math.min(created, unchanged)).toBeGreaterThan(0);
      await run(target, "export", "postgres.jsonl");
      expect(await countRightKeys(join(folder, "postgres.jsonl"))).toBe(KEYS);
    },
    TIMEOUT_MS,
  );
});
