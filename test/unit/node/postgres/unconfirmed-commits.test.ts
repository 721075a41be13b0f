// A commit whose backend ends becomes visible before the synchronous replica has it. No verdict may rest on it.
import { expect, spyOn, test } from "bun:test";
import type { PutOptions } from "../../../../src/api/keys.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { CommitWriter } from "../../../../src/store/postgres/keys/commit-writer.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { startLeader, startNode, urlOf } from "./kit.ts";

/** A call has acknowledged this version, or has named it as the reason for a conflict. */
interface Verdict {
  readonly kind: "acknowledged" | "conflict";
  readonly version: string;
}

/**
 * Stops the replica, and interrupts a commit that shares its statement with a failed condition. Other nodes retry its
 * puts, and fail a condition on one. Returns the verdicts whose versions the promoted replica lacks.
 */
async function lostVerdicts(): Promise<string[]> {
  await using primary = await PostgresServer.start();
  await using replica = await PostgresServer.replica(primary);
  await primary.sql("ALTER SYSTEM SET synchronous_standby_names = '*'");
  await primary.sql("SELECT pg_reload_conf()");
  const has = async (rows: string) => (await primary.sql(`SELECT FROM ${rows}`)).length > 0;
  await until("the replica is synchronous", () =>
    has("pg_stat_replication WHERE sync_state = 'sync'"),
  );
  const urlFor = (name: string) => `${urlOf([primary, replica])}?application_name=${name}`;
  const waitingOf = (name: string) =>
    `pg_stat_activity WHERE wait_event = 'SyncRep' AND application_name = '${name}'`;
  const { node: leader } = await startLeader(urlFor("leader"));
  const { node: retrying } = await startNode(urlFor("retrying"));
  const { node: refused } = await startNode(urlFor("refused"));

  const verdicts: Verdict[] = [];
  const end = new AbortController();
  const put = async (node: Hedgerow, key: string, options: PutOptions = {}) => {
    const call = { directWrite: node !== leader, timeoutMs: 60_000, signal: end.signal };
    try {
      const { version } = await node.put(key, "v", { ...call, ...options });
      verdicts.push({ kind: "acknowledged", version });
    } catch (error) {
      if (HedgerowError.is(error, "conflict"))
        verdicts.push({ kind: "conflict", version: String(error.current) });
      else if (!end.signal.aborted) throw error;
    }
  };
  const failCondition = (node: Hedgerow, key = "taken") => put(node, key, { ifVersion: "" });
  const putBoth = (node: Hedgerow) => [
    put(node, "plain", { id: "plain" }),
    put(node, "conditional", { id: "conditional", ifVersion: "" }),
  ];
  await put(leader, "taken", { id: "taken" });
  for (const node of [retrying, refused]) await put(node, "first");

  await replica.stop();
  for (const node of [leader, retrying, refused]) await failCondition(node);
  expect(verdicts.slice(3)).toEqual(Array(3).fill({ kind: "conflict", version: "taken" }));
  const calls = [failCondition(leader), ...putBoth(leader)];
  await until("the puts are visible", async () => {
    await primary.sql(`SELECT pg_terminate_backend(pid) FROM ${waitingOf("leader")}`);
    return has("logtable WHERE id = 'conditional'");
  });
  const late: Record<string, Promise<unknown>> = {
    retrying: Promise.all([failCondition(retrying), ...putBoth(retrying)]),
    refused: failCondition(refused, "plain"),
  };
  for (const [name, call] of Object.entries(late)) {
    const hasEnded = () => Bun.peek.status(call) !== "pending";
    await until(`${name} ends or waits`, () => hasEnded() || has(waitingOf(name)));
  }
  end.abort();
  await Promise.all([...calls, ...Object.values(late)]);

  await primary.stop();
  await replica.restart();
  await replica.promote();
  const kept = new Set((await replica.sql("SELECT id FROM logtable")).map(({ id }) => id));
  expect([kept.has("taken"), kept.has("plain")]).toEqual([true, false]);
  await replica.sql("ALTER SYSTEM RESET synchronous_standby_names");
  await replica.sql("SELECT pg_reload_conf()");
  await Promise.all([leader, retrying, refused].map((node) => node.stop()));
  const lost = verdicts.filter(({ version }) => !kept.has(version));
  return lost.map(({ kind, version }) => `${kind}: ${version}`).toSorted();
}

describeWithPostgres("a promoted synchronous replica lacks a visible commit", () => {
  test("beside failed conditions, it has each version that was acknowledged or caused a conflict", async () => {
    expect(await lostVerdicts()).toEqual([]);
  });

  test("control: if commits without rows skip the database, it lacks such versions", async () => {
    const { commit } = CommitWriter.prototype;
    using _ = spyOn(CommitWriter.prototype, "commit").mockImplementation(async function (
      this: CommitWriter,
      ...given
    ) {
      if (given[0].rows.length > 0) return commit.apply(this, given);
      return { kind: "committed", timestamps: [], time: Date.now() * 1_000 };
    });
    expect(await lostVerdicts()).toEqual([
      "acknowledged: conditional",
      "acknowledged: plain",
      "conflict: plain",
    ]);
  });
});
