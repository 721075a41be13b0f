// Writes that lie in the socket of a suspended node, which runs them when it resumes.
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../src/client/node.ts";
import { HedgerowError } from "../../src/errors.ts";
import { atEnd } from "../kit/at-end.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { type ServedNode, serve } from "../kit/cli/serve-kit.ts";
import { expectCode } from "../kit/errors.ts";
import { LONG } from "../kit/long.ts";
import { untilConclusive } from "../kit/real-time.ts";
import { failureOf, lookedAtLater, until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";

/** Two nodes on one SQLite file. Their lease outlasts each suspension of the leader. */
async function startNodes() {
  const folder = await testFolder();
  const path = join(folder, "cluster.db");
  const flags = ["--store", `sqlite:${path}`, "--lease", "120s"];
  const leader = await serve(folder, flags, [BINARY]);
  const follower = await serve(folder, flags, [BINARY]);
  const database = new Database(path);
  atEnd(() => database.close());
  database.run("PRAGMA busy_timeout = 20000");
  /** Holds the file's write lock meanwhile, so the node is not suspended within a transaction. */
  const suspend = ({ process }: ServedNode) =>
    database.transaction(() => process.child.kill("SIGSTOP")).immediate();
  return { leader, follower, database, suspend };
}

function client(...nodes: ServedNode[]) {
  const cluster = connect(nodes.map(({ url }) => url));
  atEnd(() => cluster.close());
  return cluster;
}

describe("the leader is suspended with a copy of a write", () => {
  test("a put finds the key that is deleted later: its outcome is unknown, also on the command line", () =>
    untilConclusive(5, "the follower sent the leader no copy", async () => {
      const { leader, follower, suspend } = await startNodes();
      const cluster = client(follower);
      for (const key of ["a", "b"]) await cluster.put(key, "first");
      suspend(leader);
      const put = failureOf(cluster.put("a", "late", { ifVersion: "" }));
      const command = cli(["put", "b", "late", "--if-version", "none", "--server", follower.url]);
      const codes = {
        a: HedgerowError.from(await put).code,
        b: /\((\w+)\)\n$/.exec((await command).stderr)?.[1],
      };

      for (const key of ["a", "b"]) await cluster.delete(key);
      leader.process.child.kill("SIGCONT");
      await client(leader).put("resumed", "");
      const isWritten = async (key: string) => (await cluster.get(key))[0]?.value === "late";
      for (const [key, code] of Object.entries(codes)) {
        // A follower that has already noticed the silence sends the leader no copy, and knows the outcome.
        if (code === "conflict") expect(await isWritten(key)).toBe(false);
        else expect(code).toBe("outcome_unknown");
      }
      if (Object.values(codes).includes("conflict")) return false;
      await until("the put is written", () => isWritten("a"));
      return true;
    }));

  test("the signal of a put aborts with a lock's loss: its outcome is unknown", async () => {
    const { leader, suspend } = await startNodes();
    const cluster = client(leader);
    await cluster.put("a", "first");
    suspend(leader);
    const lock = new AbortController();
    const { signal } = lock;
    const calls = lookedAtLater([
      cluster.put("a", "late", { signal }),
      cluster.send("late", { signal }),
    ]);
    await Bun.sleep(200);
    lock.abort(new HedgerowError("claim_lost", "the lock is lost"));
    for (const call of calls) await expectCode(call, "outcome_unknown");
    await expectCode(cluster.put("a", "not sent", { signal }), "claim_lost");
    leader.process.child.kill("SIGCONT");
  });
});

/** Does to the table what a minute does after a purge. The log's time is never before its newest version. */
function skipMinute(database: Database): void {
  database.run("DELETE FROM logtable WHERE value = 'secret'");
  database.run(`INSERT INTO logtable (timestamp, key, id, value, leader)
    SELECT max(timestamp) + 60000000, 'later', 'later', '', '' FROM logtable`);
}

test("a put lies at a suspended node until its value is purged and erased: the value stays gone", async () => {
  const { leader, follower, database, suspend } = await startNodes();
  // As behind a proxy, the node does not notice that the client has left.
  const responses: Promise<Response>[] = [];
  await using cluster = connect([follower.url, leader.url], {
    fetch(url, { signal, ...init }) {
      const response = fetch(url, init);
      if (url.startsWith(follower.url)) responses.push(response);
      return new Promise((resolve, reject) => {
        response.then(resolve, reject);
        signal?.addEventListener("abort", () => reject(signal.reason));
      });
    },
  });
  await cluster.put("other", "first");
  suspend(follower);
  await cluster.put("k", "secret", { timeoutMs: 15_000 });
  await cluster.purge("k");
  const isStored = () => database.query("SELECT 1 FROM logtable WHERE value = 'secret'").get();
  if (LONG) await until("the value is erased", () => !isStored(), 180_000);
  else skipMinute(database);

  follower.process.child.kill("SIGCONT");
  const late = await (await responses.at(-1))?.text();
  expect([await cluster.get("k"), isStored()]).toEqual([[], null]);
  expect(late).toContain('"expired"');
}, 300_000);

test("the log's time jumps ahead of a client's reading: its next put reads the time again, and is written", async () => {
  const { follower, database } = await startNodes();
  const cluster = client(follower);
  await cluster.put("k", "1");
  skipMinute(database);
  await cluster.put("k", "2");
  expect((await cluster.get("k", { limit: -1 })).map(({ value }) => value)).toEqual(["2", "1"]);
});
