import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { explainedRead, explainedWrite } from "../../../src/cli/spill/explain.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { Spill } from "../../../src/spill/spill.ts";
import { FakeFiles, spillOf, systemError } from "../../kit/spill.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { withServer } from "./server-kit.ts";

let spill: Spill;
beforeEach(() => {
  spill = spillOf();
});
afterEach(() => spill.stop());

/** Runs `hedgerow spill` against a node that has only its spill stores. */
function run(argv: readonly string[], stdin = "") {
  const node = {
    spill: spill.store.bind(spill),
    findSpill: spill.find.bind(spill),
    spillStores: spill.all.bind(spill),
  };
  return withServer(node, (url) =>
    cli(["spill", ...argv, "--server", url], {}, new TextEncoder().encode(stdin)),
  );
}

const jsonOf = async (argv: readonly string[], stdin = "") =>
  JSON.parse((await run([...argv, "--json"], stdin)).stdout);

test("write says whether the store is new, and stats shows one or all stores", async () => {
  const first = await run(["write", "a", "--memory", "1MB", "--expiry", "10m"], "one\ntwo\n");
  expect(first.stdout).toStartWith("2 records written to new store a, which holds 2:\n");
  const more = { written: 1, created: false, records: 3, bytes: 11 };
  expect(await jsonOf(["write", "a"], "three\n")).toMatchObject(more);
  const empty = { written: 0, created: true, records: 0 };
  expect(await jsonOf(["write", "b"])).toMatchObject(empty);
  const one = await jsonOf(["stats", "a"]);
  const nothing = { records: 0, bytes: 0 };
  expect(one).toEqual({
    name: "a",
    handle: spill.find("a").handle,
    records: 3,
    bytes: 11,
    tiers: {
      localMemory: { records: 3, bytes: 11 },
      localDisk: nothing,
      remoteMemory: nothing,
      remoteDisk: nothing,
    },
    limits: { memoryBytes: 1_000_000, diskBytes: 64 << 20, expiryMs: 600_000 },
    references: 0,
    lost: 0,
    outOfReach: 0,
  });
  const all = [one, expect.objectContaining({ name: "b", records: 0 })];
  expect(await jsonOf(["stats"])).toEqual(all);
  expect((await run(["stats", "a"])).stdout).toContain("local memory   3        11\n");
  const { stdout } = await run(["stats"]);
  expect(stdout.split("\n").map((line) => line.split(/ +/)[0])).toEqual(["NAME", "a", "b", ""]);
});

test("stats of a node without stores prints a remark; an unknown store is an error", async () => {
  const stderr = "no spill stores on this node\n";
  expect(await run(["stats"])).toEqual({ code: 0, stdout: "", stderr });
  expect(await jsonOf(["stats"])).toEqual([]);
  const unknown = await run(["stats", "a"]);
  expect(unknown.code).toBe(1);
  expect(unknown.stderr).toContain("no spill store a on this node");
});

test.each([
  ["--memory", "2MB", "--memory 1000000"],
  ["--disk", "2MB", "--disk 67108864"],
  ["--expiry", "5s", "--expiry 10m"],
])("%s %s is refused if the store has another limit", async (flag, given, has) => {
  await run(["write", "a", "--memory", "1MB", "--expiry", "10m"]);
  const refused = await run(["write", "a", flag, given], "one\n");
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain(
    `spill store a exists with ${has}: leave ${flag} out, or free the store with "hedgerow spill close a"`,
  );
  expect(spill.find("a").count).toBe(0);
});

test("read prints records from an index on, or says why there are none", async () => {
  await run(["write", "a"], "one\ntwo\n");
  expect(await run(["read", "a", "--from", "1"])).toEqual({ code: 0, stdout: "two\n", stderr: "" });
  const stderr = "a holds 2 records: none from 2 on, they are counted from 0\n";
  expect(await run(["read", "a", "--from", "2"])).toEqual({ code: 0, stdout: "", stderr });
  await run(["write", "b"]);
  expect((await run(["read", "b"])).stderr).toBe("b holds 0 records\n");
  expect((await run(["close", "a"])).code).toBe(0);
  expect((await run(["read", "a"])).stderr).toMatch(
    /no spill store a on this node: it was closed \d+ s ago/,
  );
});

test("read --json prints one line per record with its index, also for records that are not text", async () => {
  await using writer = spill.store("a").writer();
  await writer.appendAll(["one", "two\nlines", new Uint8Array([255])]);
  const read = await run(["read", "a", "--from", "1", "--json"]);
  expect(read.stdout).toBe(
    '{"index":1,"record":"two\\nlines"}\n{"index":2,"recordBase64":"/w=="}\n',
  );
});

describe("records that are lost", () => {
  const lines = Array.from({ length: 3_000 }, (_, i) => `line ${i} `.padEnd(100, "."));
  const CONTINUE =
    /are lost: .*ENOMEM.*: read on from (\d+); run "hedgerow spill read a --from \1" \(data_lost\)\n$/;

  /** Creates a store in which the first `count` segments on disk cannot be read. */
  async function writeBroken(count = Infinity) {
    await spill.stop();
    const files = new FakeFiles();
    spill = spillOf({ files });
    await run(["write", "a", "--memory", "0", "--disk", "1MiB"], lines.join("\n"));
    expect(files.files.length).toBeGreaterThan(2);
    for (const file of files.files.slice(0, count)) {
      file.map = () => {
        throw systemError("ENOMEM");
      };
    }
  }

  test("read names the command for continuing after them", async () => {
    await writeBroken();
    const first = await run(["read", "a"]);
    const [, next = ""] = CONTINUE.exec(first.stderr) ?? [];
    const second = await run(["read", "a", "--from", next]);
    const [, further] = CONTINUE.exec(second.stderr) ?? [];
    expect(Number(further)).toBeGreaterThan(Number(next));
    for (const { code, stdout } of [first, second]) expect([code, stdout]).toEqual([1, ""]);
  });

  test("--skip-lost skips them, prints their number, and fails at the end", async () => {
    await writeBroken(2);
    const { code, stdout, stderr } = await run(["read", "a", "--from", "10", "--skip-lost"]);
    const read = stdout.trimEnd().split("\n");
    const skipped = lines.length - 10 - read.length;
    expect([code, stderr]).toEqual([1, `${skipped} records are lost, and were left out\n`]);
    expect(skipped).toBeGreaterThan(0);
    expect(read).toEqual(lines.slice(-read.length));
  });

  test("--skip-lost reads normally if no record is lost", async () => {
    await run(["write", "a"], "one\ntwo\n");
    const read = await run(["read", "a", "--skip-lost"]);
    expect(read).toEqual({ code: 0, stdout: "one\ntwo\n", stderr: "" });
  });
});

describe("errors name commands and flags", () => {
  const message = "spill store a: records 3 to 8 are lost: why";
  const dataLost = new HedgerowError("data_lost", message, { lost: { from: 3, to: 9 } });
  const stopped = new HedgerowError("stopped", "the node is stopping");
  const canceled = new HedgerowError("canceled", "SpillRead: cancelled by the caller");
  const gone = "the node is stopping, and spill store a ends with all its records: ";
  test.each([
    ["write", dataLost, `${message}; run "hedgerow spill close a"`],
    ["write", stopped, `${gone}write it again at another node, named by --server`],
    ["read", stopped, `${gone}its records cannot be read any more`],
    ["read", dataLost, `${message}; run "hedgerow spill read a --from 9"`],
    ["read", canceled, 'continue with "hedgerow spill read a --from 2"'],
  ])("%s: %s", (command, error, said) => {
    const explained =
      command === "read" ? explainedRead("a", 2, error) : explainedWrite("a", error);
    expect(explained).toMatchObject({ code: error.code, message: said });
  });
});
