// examples/chat on Node, with the setup of its first lines, a real node and PostgreSQL.
import { expect, test } from "bun:test";
import { readdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "../../../src/client/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import { ROOT } from "./manual.ts";

const EXAMPLE = join(ROOT, "examples/chat");
/** The fake model takes 100 ms for a word. */
const LONG = Array(900).fill("word").join(" ");

const read = (file: string) => Bun.file(join(EXAMPLE, file)).text();

test("the chat's own tests pass", async () => {
  const report = await Bun.$`node --test --test-reporter=tap 2>&1`.cwd(EXAMPLE).nothrow().text();
  expect(report).toContain("# pass 2\n# fail 0");
});

describeWithPostgres("the chat", () => {
  test("streams, stops and approves, outlasts its worker, and saves and charges each reply once", async () => {
    const folder = await temporaryFolder();
    const database = await PostgresServer.start();
    atEnd(() => database[Symbol.asyncDispose]());
    await database.sql(await read("schema.sql"));
    const flags = /hedgerow dev (.*)/.exec(await read("main.mjs"))?.[1]?.split(" ") ?? [];
    const { url } = await serve(folder, [...flags, "--shards", "3"]);
    for (const file of await readdir(EXAMPLE))
      await Bun.write(join(folder, file), (await read(file)).replace("http://127.0.0.1:9090", url));
    await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
    const run = (file: string) =>
      startProcess([file], folder, { DATABASE_URL: database.url }, ["node"]);
    const [worker, talk] = [run("main.mjs"), run("talk.mjs")];
    await using cluster = connect(url, { timeoutMs: 60_000 });
    const type = async (line: string, output?: RegExp) => {
      await talk.child.stdin.write(`${line}\n`);
      await talk.child.stdin.flush();
      if (output) await talk.waitForOutput(output);
    };
    const untilIdle = () =>
      until("the chat is idle", async () => {
        const { state, activities } = await cluster.inspectActor("chats/acme/1");
        return state?.includes('"idle"') && activities.length === 0;
      });

    await type(LONG, /> You said: word word/);
    await type("too early");
    await talk.waitForOutput(/busy: the chat is replying/);
    await type("/stop");
    await untilIdle();
    await type("refund order 7", /Run "refund order 7"\?/);
    await type("/yes", /> You said: done/);
    worker.child.kill("SIGTERM");
    await worker.ended();
    run("main.mjs");
    await untilIdle();

    const rows = await database.sql("SELECT role, text FROM messages ORDER BY position");
    const receipt = "done: refund order 7, with receipt [\\da-f-]{36}$";
    expect(rows.map(({ role, text }) => `${role}: ${text}`)).toEqual([
      `user: ${LONG}`,
      expect.stringMatching(/^assistant: You said:( word){2,800}$/),
      "user: refund order 7",
      "assistant: You said: refund order 7",
      expect.stringMatching(`^tool: ${receipt}`),
      expect.stringMatching(`^assistant: You said: ${receipt}`),
    ]);
    const replies = rows.filter(({ role }) => role === "assistant");
    const words = replies.flatMap(({ text }) => String(text).split(" ")).length;
    expect((await cluster.getEntry("tenants/acme"))?.value).toBe(JSON.stringify({ words }));
    expect((await cluster.list({ prefix: "__calls/tenants/" })).entries).toHaveLength(3);
    expect([talk.stdout.match(/^> /gm)?.length, worker.stderr]).toEqual([3, ""]);
  }, 120_000);
});
