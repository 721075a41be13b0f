import { expect, test } from "bun:test";
import { runProgram } from "../../../src/cli/program.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type * as api from "../../../src/api/index.ts";
import { cli, cliKit } from "../../kit/cli/cli-kit.ts";
import { run, withServer } from "./server-kit.ts";

const version = (id: string, value: string, laterMicros = 0) => ({
  key: "k",
  id,
  version: id,
  value,
  leader: "10.0.0.1:8080",
  timestamp: 1_735_787_045_123_456 + laterMicros,
});
const stopping = new HedgerowError("stopped", "watch: the node is stopping");
const valuesIn = (stdout: string) =>
  stdout
    .trimEnd()
    .split("\n")
    .map((line) => line.split("  ")[3]);

test("watch prints a line per version, and ends with 0 at Ctrl-C", async () => {
  async function* watch(_: string, { signal }: api.WatchOptions = {}) {
    yield version("1", "first value");
    yield version("2", "two\nlines");
    await new Promise((resolve) => signal?.addEventListener("abort", resolve));
  }
  await withServer({ watch }, async (url) => {
    const kit = cliKit(["watch", "k", "--server", url]);
    const ended = runProgram(kit.context);
    while (kit.written.stdout.split("\n").length < 3) await new Promise(setImmediate);
    kit.stop.abort();
    expect(await ended).toBe(0);
    expect(kit.written).toEqual({
      stdout:
        "2025-01-02T03:04:05.123456Z  1  10.0.0.1:8080  first value\n" +
        "2025-01-02T03:04:05.123456Z  2  10.0.0.1:8080  two\\nlines\n",
      stderr: "",
    });
  });
});

test("watch --json prints an object per line; if versions may be deleted it ends, and says how to continue", async () => {
  async function* watch() {
    yield version("1", "two\nlines");
    throw new HedgerowError("expired", "watch: versions may have been removed");
  }
  const { code, stdout, stderr } = await run({ watch }, "watch", "k", "--json");
  expect(stdout).toMatch(/^.+\n$/);
  const timestamp = "2025-01-02T03:04:05.123456Z";
  expect(JSON.parse(stdout)).toEqual({ ...version("1", "two\nlines"), timestamp });
  const line = "hedgerow watch: versions may have been removed; continue with --from 1 (expired)\n";
  expect([code, stderr]).toEqual([1, line]);
});

test("after a broken stream watch continues at the next server", async () => {
  const asked: unknown[] = [];
  async function* first(key: string, { fromId }: api.WatchOptions = {}) {
    asked.push(fromId);
    if (key === "busy") yield version("1", "one");
    throw stopping;
  }
  async function* second(_: string, { fromId }: api.WatchOptions = {}) {
    asked.push(fromId);
    yield version("2", "two");
  }
  const get = async (key: string) => (key === "idle" ? [version("0", "old")] : []);
  await withServer({ watch: first, get }, (one) =>
    withServer({ watch: second }, async (two) => {
      for (const [key, values] of [
        ["busy", ["one", "two"]],
        ["idle", ["two"]],
      ] as const) {
        const { code, stdout } = await cli(["watch", key, "--server", `${one},${two}`]);
        expect([code, valuesIn(stdout)]).toEqual([0, [...values]]);
      }
    }),
  );
  expect(asked).toEqual(["", "1", "0", "0"]);
});

test("watch continues at a single server that stops for a while, and prints an overwritten entry once", async () => {
  const asked: unknown[] = [];
  async function* watch(_: string, { fromId }: api.WatchOptions = {}) {
    asked.push(fromId);
    if (asked.length < 3) yield version("1", "one");
    yield version("-", "overwritten", 1);
    if (asked.length < 3) throw stopping;
    yield version("3", "three", 2);
  }
  const { code, stdout, stderr } = await run({ watch }, "watch", "k");
  expect([code, valuesIn(stdout), stderr]).toEqual([0, ["one", "overwritten", "three"], ""]);
  expect(asked).toEqual(["", "1", "1"]);
});

test("watch starts at the given version", async () => {
  const asked: unknown[] = [];
  async function* watch(_: string, { fromId }: api.WatchOptions = {}): AsyncGenerator<never> {
    asked.push(fromId);
    yield* [];
  }
  for (const flags of [[], ["--from", "oldest"], ["--from", "id-1"]])
    await run({ watch }, "watch", "k", ...flags);
  expect(asked).toEqual(["", "", "id-1"]);
});

test("watch --initial prints the current value, then the versions after it", async () => {
  async function* watch(_: string, { fromId }: api.WatchOptions = {}) {
    yield version("3", `after ${fromId}`, 1);
  }
  const get = async () => [version("2", "current")];
  const { stdout } = await run({ watch, get }, "watch", "k", "--initial");
  expect(valuesIn(stdout)).toEqual(["current", "after 2"]);
});

test.each(["--prefix", "--from=oldest"])("watch --initial %s is refused", async (flag) => {
  const { code, stderr } = await run({}, "watch", "k", "--initial", flag);
  expect([code, stderr]).toEqual([2, expect.stringContaining(": drop ")]);
});
