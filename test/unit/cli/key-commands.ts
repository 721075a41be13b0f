import { afterAll, beforeAll, expect, test } from "bun:test";
import { runProgram } from "../../../src/cli/program.ts";
import { cli, cliKit } from "../../kit/cli/cli-kit.ts";
import type { ServedCluster } from "../../kit/http/served-cluster.ts";
import { until } from "../../kit/wait.ts";

/** The cells of a table or of a watch's lines, without the time. */
const cellsOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => line.split(/ {2,}/).slice(1));

/** The tests of put --ttl, delete, purge, txn, get and watch, against a follower. */
export function testKeyCommands(start: () => Promise<ServedCluster>): void {
  let cluster: ServedCluster;
  beforeAll(async () => {
    cluster = await start();
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  const withServer = (line: string) => [...line.split(" "), "--server", cluster.follower.url];
  const run = (line: string, stdin = "") => cli(withServer(line), {}, Buffer.from(stdin));

  /** Runs a command that must succeed, and returns its output. */
  async function printed(line: string, stdin?: string): Promise<string> {
    const { code, stdout, stderr } = await run(line, stdin);
    expect([code, stderr]).toEqual([0, ""]);
    return stdout;
  }
  const json = async (line: string, stdin?: string) =>
    JSON.parse(await printed(`${line} --json`, stdin));

  /** Runs `watch` until it has printed the text, and stops it as Ctrl-C does. */
  async function watch(line: string, text: string, meanwhile?: () => Promise<unknown>) {
    const { context, written, stop } = cliKit(withServer(`watch ${line}`));
    const ended = runProgram(context);
    await until("the first line", () => written.stdout !== "");
    await meanwhile?.();
    await until(text, () => written.stdout.includes(text));
    stop.abort();
    expect(await ended).toBe(0);
    return written;
  }

  test("put --ttl writes the ttl; with --no-append its printed version is a working condition", async () => {
    const { version } = await json("put ttl v --ttl 1m30s --no-append --if-version none");
    expect(await json("get ttl")).toMatchObject([{ value: "v", id: "-", version, ttlMs: 90_000 }]);
    const renewal = `put ttl w --ttl 3650d --no-append --if-version ${version}`;
    expect(await printed(renewal)).toMatch(/^\S+Z {2}-@\d+\n$/);
    expect(await run(renewal)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("(conflict)"),
    });
  });

  test("after delete, get finds no value but the history shows the deletion; after purge only that", async () => {
    await printed("put gone secret --id 1");
    expect((await run("delete gone --if-version 0")).code).toBe(1);
    expect(await json("delete gone --if-version 1 --id 2")).toMatchObject({
      key: "gone",
      version: "2",
    });
    expect(await run("get gone")).toEqual({ code: 0, stdout: "", stderr: "no version of gone\n" });
    const history = async () =>
      cellsOf(await printed("get gone --limit -1")).map(([version, , value]) => [version, value]);
    expect(await history()).toEqual([
      ["VERSION", "VALUE"],
      ["2", "(deleted)"],
      ["1", "secret"],
    ]);
    expect(await json("get gone --limit 1")).toMatchObject([{ value: "", deleted: true }]);
    expect((await watch("gone --from 1", "\n")).stdout).toEndWith("  (deleted)\n");
    expect(await printed("purge gone --id 3")).toEndWith("Z  3\n");
    expect(await history()).toEqual([
      ["VERSION", "VALUE"],
      ["3", "(deleted)"],
    ]);
  });

  test("delete and purge of an absent key say so, also the second time, and end with 0", async () => {
    await printed("put secrets/stripe v");
    const remarkOf = async (line: string) => {
      const { code, stdout, stderr } = await run(line);
      expect([code, stdout.split("\n").length]).toEqual([0, 2]);
      return stderr;
    };
    for (const line of [
      "purge secrets/strpie",
      "purge secrets/strpie --json",
      "delete secrets/strpie",
    ])
      expect(await remarkOf(line)).toBe("there was no key secrets/strpie\n");
    for (const key of ["secrets/*", "secrets/"]) {
      expect(await remarkOf(`purge ${key}`)).toBe(
        `there was no key ${key}: for all keys that begin with secrets/, give --prefix secrets/\n`,
      );
    }
    expect(await remarkOf("delete secrets/stripe")).toBe("");
    expect(await remarkOf("delete secrets/stripe")).toBe("there was no key secrets/stripe\n");
    expect(await remarkOf("purge secrets/stripe")).toBe(""); // erases the history
  });

  test("get --raw prints exactly the value, and fails for an absent key but not for an empty value", async () => {
    await printed("put raw -", " two\nlines\t");
    expect(await printed("get raw --raw")).toBe(" two\nlines\t");
    await printed("put raw -", "");
    expect(await printed("get raw --raw")).toBe("");
    await printed("delete raw");
    expect(await run("get raw --raw")).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringContaining("(not_found)"),
    });
  });

  test("get, delete and purge with --prefix reach all keys, also beyond a page", async () => {
    const keys = Array.from({ length: 1_001 }, (_, i) => `many/${String(i).padStart(4, "0")}`);
    await Promise.all(
      [...keys, "many"].map((key) => cluster.leader.node.put(key, "v", { id: "1" })),
    );
    expect((await json("get --prefix many/")).map(({ key }: { key: string }) => key)).toEqual(keys);
    expect(cellsOf(await printed("get many/ --prefix --limit 1"))).toEqual([
      ["VERSION", "KEY", "VALUE"],
      ["1", "many/0000", "v"],
    ]);
    expect(await printed("delete --prefix many/0 --partial")).toBe("deleted 1000 keys\n");
    expect(await json("purge --prefix many/")).toEqual({ prefix: "many/", count: 1_001 });
    expect(await json("get --prefix many")).toMatchObject([{ key: "many" }]);
  });

  test("txn writes all its keys; after a conflict none, and the error names the key", async () => {
    await printed("put txn/old v");
    const transaction = JSON.stringify({
      if: [{ key: "txn/a", version: "" }],
      put: [
        { key: "txn/a", value: "1", ttl: "1h" },
        { key: "txn/b", value: "2", ttl: 60_000 },
      ],
      delete: ["txn/old"],
    });
    expect(await json("txn --id t", transaction)).toEqual({
      id: "t",
      version: "t",
      timestamp: expect.any(String),
    });
    const { code, stderr } = await run("txn", transaction);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/"txn\/a".*\(conflict\)\n$/)]);
    expect(await json("get --prefix txn/")).toMatchObject([
      { key: "txn/a", version: "t", ttlMs: 3_600_000 },
      { key: "txn/b", version: "t", ttlMs: 60_000 },
    ]);
  });

  test("watch --prefix prints the keys, then changes; with its cursor another watch prints only later ones", async () => {
    await printed("put w/a 1 --id 1");
    const first = await watch("--prefix w/", "(deleted)", () => printed("delete w/a --id 2"));
    expect(cellsOf(first.stdout)).toEqual([
      ["1", "w/a", "1"],
      ["2", "w/a", "(deleted)"],
    ]);
    await printed("put w/b 2");
    const resume = first.stderr.replace(/^continue with (--cursor \d+)\n$/, "$1");
    const { stdout } = await watch(`--prefix w/ ${resume} --json`, "\n");
    expect(JSON.parse(stdout)).toMatchObject({
      entries: [{ key: "w/b" }],
      cursor: expect.any(String),
      synced: true,
    });
  });

  const put = (fields: object) =>
    JSON.stringify({ put: [{ key: "refused/a", value: "v", ...fields }] });
  const tooMany = Array.from({ length: 101 }, (_, i) => `refused/${i}`);
  test.each([
    ["put refused/a v --ttl 999ms", "", "--ttl 999ms: give 1s to 3650d"],
    ["put refused/a v --ttl 30", "", "--ttl 30: give 1s to 3650d"],
    ["put refused/a v --ttl=", "", "leave the flag out"],
    ["delete --prefix ", "", "a prefix that is not empty"],
    ["purge --prefix refused/ --if-version none", "", "are for one key"],
    ["get refused/a --raw --json", "", "--raw prints one value"],
    ["get --prefix refused/ --limit -2", "", "is for one key"],
    ["watch refused/a --cursor 1", "", "--cursor is for a prefix"],
    ["watch --prefix refused/ --from oldest", "", "--from is for one key"],
    ["watch --prefix refused/ --cursor x", "", 'cursor "x" is invalid'],
    ["txn", "", "stdin is not JSON"],
    ["txn", "[]", "transaction is an array"],
    ["txn", "{}", "nothing to write"],
    ["txn", '{"puts":[]}', 'no option "puts"'],
    ["txn", '{"if":[{"key":"refused/a"}],"delete":["refused/a"]}', "version is undefined"],
    ["txn", put({ ttlMs: 5_000 }), 'no option "ttlMs"'],
    ["txn", put({ ttl: "soon" }), 'ttl "soon" is not valid'],
    ["txn", put({ value: "\ud800" }), "not well-formed"],
    ["txn", JSON.stringify({ delete: tooMany }), "101 keys, the limit is 100"],
  ])(
    "wrong usage %# of %s ends with 2 and one line, and writes nothing",
    async (line, stdin, problem) => {
      const { code, stdout, stderr } = await run(line, stdin);
      expect([code, stdout, stderr.split("\n").length]).toEqual([2, "", 2]);
      expect(stderr).toContain(problem);
      expect(await cluster.leader.node.get("refused/a", { limit: -1 })).toEqual([]);
      expect(await cluster.leader.node.get("refused/0", { limit: -1 })).toEqual([]);
    },
  );
}
