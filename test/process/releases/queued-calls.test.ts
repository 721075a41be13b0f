// One version continues the queued calls that the other version's node and client have left in PostgreSQL.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { temporaryFolder } from "../../kit/at-end.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { sessionAt } from "../../kit/postgres/view-database.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { BINARY, callApi } from "../processes.ts";
import { POSTGRES } from "../stores.ts";
import { DIRECTIONS, type Version } from "./pod.ts";

const SERVICE = join(import.meta.dir, "queued-calls-service.mjs");

interface Programs {
  readonly binary: string;
  /** The service's file, beside that version's client. */
  readonly service: string;
}

interface ListedCall {
  readonly id: string;
  readonly phase: string;
  readonly attempts: number;
  readonly error: string | null;
}

async function programsOf(version: Version): Promise<Programs> {
  if (version === "current") return { binary: BINARY, service: SERVICE };
  const folder = await temporaryFolder();
  await LAST_RELEASE.extract(folder, "clients/node");
  const service = join(folder, "service.mjs");
  await Bun.write(service, Bun.file(SERVICE));
  return { binary: await LAST_RELEASE.binary(), service };
}

async function startPod({ binary, service }: Programs, store: string, isRepaired: boolean) {
  const folder = await temporaryFolder();
  const flags = ["--store", store, "--attach", "--shards", "3", "--state-prefix", "subs/"];
  const { url, process: node } = await serve(folder, flags, [binary]);
  const client = startProcess([url, isRepaired ? "repaired" : "broken"], folder, {}, [
    "node",
    service,
  ]);
  const run = (line: string) => $`${binary} ${line.split(" ")} --server ${url} --json`.quiet();
  const paidBy = async (key: string): Promise<number[]> => {
    const response = await callApi<{ entries?: { value: string }[] }>(url, "Get", { key });
    if (!response.ok) throw new Error(response.message);
    const [state] = response.value.entries ?? [];
    return state === undefined ? [] : JSON.parse(state.value).paid;
  };
  return {
    run,
    paidBy,
    callsOf: async (key: string): Promise<ListedCall[]> =>
      (await run(`inbox calls ${key}`).json()).calls,
    untilPaid: (key: string, ...cents: number[]) =>
      until(`${key} has paid ${cents}`, async () => Bun.deepEquals(await paidBy(key), cents)),
    async stop(): Promise<void> {
      for (const process of [client, node]) {
        process.child.kill("SIGTERM");
        await process.ended();
      }
    },
  };
}

POSTGRES.describe(`${LAST_RELEASE.name} on PostgreSQL`, () => {
  test.each([...DIRECTIONS])(
    "the %s pod leaves waiting, stopped and rejected calls: the %s pod runs the waiting ones, and the others after a retry, each once and in order",
    async (writing, reading) => {
      const [older, newer] = await Promise.all([programsOf(writing), programsOf(reading)]);
      const server = await sharedPostgres();
      const name = `queued_by_${writing}`;
      await server.sql(`CREATE DATABASE ${name}`);
      const sql = sessionAt(`postgres://postgres@${server.host}/${name}`);
      const store = `postgres://postgres@${server.host}/${name}?schema=hedgerow`;
      const createInbox = async ({ binary }: Programs) =>
        sql(await $`${binary} schema inbox subs/ queue --store ${store}`.text());
      const queue = async (key: string, method: string, cents: number): Promise<string> => {
        const message = JSON.stringify({ method, args: [cents] });
        return String((await sql("SELECT hedgerow.queue($1, $2) AS id", [key, message]))[0]?.id);
      };
      await $`${older.binary} schema apply --store ${store}`.quiet();
      await createInbox(older);

      const rejected = await queue("subs/rejected", "pay", 1);
      await queue("subs/rejected", "pay", 3);
      const stopped = await queue("subs/stopped", "pay", 2);
      const behindStopped = await queue("subs/stopped", "pay", 3);
      // The pauses of nine real attempts would take minutes.
      await sql("UPDATE hedgerow.logtable_inbox SET attempts = 9 WHERE id = $1", [stopped]);
      await queue("subs/failing", "pay", 2);
      await queue("subs/early", "refund", 2);
      for (const key of ["subs/failing", "subs/early"]) await queue(key, "pay", 3);

      const writer = await startPod(older, store, false);
      await writer.untilPaid("subs/rejected", 3);
      for (const key of ["subs/stopped", "subs/failing", "subs/early"])
        await until(`${key} has an error`, async () => (await writer.callsOf(key))[0]?.error);
      await writer.stop();
      // Only three crashes stop a call.
      await sql("UPDATE hedgerow.logtable_inbox SET stopped = true WHERE id = $1", [stopped]);
      await queue("subs/rejected", "pay", 4);

      const reader = await startPod(newer, store, true);
      await reader.untilPaid("subs/rejected", 3, 4);
      await reader.untilPaid("subs/failing", 2, 3);
      await reader.untilPaid("subs/early", -2, 3);
      expect(await reader.paidBy("subs/stopped")).toEqual([]);
      // An operator may run the new command's SQL over the older inbox.
      if (reading === "current") await createInbox(newer);
      expect(await reader.callsOf("subs/rejected")).toMatchObject([
        { id: rejected, phase: "rejected", error: "too_low: pay more" },
      ]);
      expect(await reader.callsOf("subs/stopped")).toMatchObject([
        {
          id: stopped,
          phase: "stopped",
          attempts: 10,
          error: expect.stringContaining("the bank is down"),
        },
        { id: behindStopped, attempts: 0 },
      ]);

      await queue("subs/stopped", "pay", 4);
      await reader.run("inbox retry subs/stopped");
      await reader.run(`inbox retry subs/rejected ${rejected}`);
      await reader.untilPaid("subs/stopped", 2, 3, 4);
      await reader.untilPaid("subs/rejected", 3, 4, 1);
      expect(await sql("SELECT key FROM hedgerow.logtable_inbox")).toEqual([]);
    },
    300_000,
  );
});
