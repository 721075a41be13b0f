import { expect, test } from "bun:test";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { runProgram } from "../../../../src/cli/program.ts";
import { cursorExpiredError } from "../../../../src/keys/read/cursor.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { cliKit } from "../../../kit/cli/cli-kit.ts";
import { exportOf, numberedKeys, ODD_VALUES, startTransferCluster } from "./transfer-kit.ts";

const linesOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

/** Starts a cluster whose keys fill three pages. Calls `beforePage` before each page after the first. */
async function clusterOfPages(beforePage: () => unknown) {
  const cluster = await startTransferCluster();
  await cluster.run(["import"], exportOf(numberedKeys(2_500)));
  const list = cluster.node.list.bind(cluster.node);
  cluster.node.list = async (options) => {
    if (options?.pageToken) await beforePage();
    return await list(options);
  };
  return cluster;
}

test("an export has the present values in order, without deleted, ephemeral and schedules' keys", async () => {
  const { node, run } = await startTransferCluster();
  await node.put("b", "old");
  await node.put("b", "new");
  await node.put("a", "replaced", { noAppend: true });
  await node.put("deleted", "v");
  await node.delete("deleted");
  await node.put("pod", "v", { ephemeral: true });
  await node.put("__schedule/row", "v");
  const { code, stdout, stderr } = await run(["export"]);
  const entries = [
    { key: "a", value: "replaced" },
    { key: "b", value: "new" },
  ];
  expect(stdout).toBe(exportOf(entries, new Date(linesOf(stdout)[0].time)));
  expect([code, stderr]).toEqual([0, "exported 2 keys, and left out 1 ephemeral\n"]);
  expect(linesOf((await run(["export", "--prefix", "b"])).stdout).slice(1, -1)).toEqual(
    entries.slice(1),
  );
});

test("odd texts, the largest values and the ends of lifetimes reach another cluster", async () => {
  const [source, target] = [await startTransferCluster(), await startTransferCluster()];
  const large = Object.fromEntries(
    [1, 2, 3].map((n) => [`large/${n}`, `${n}`.repeat(2 * 2 ** 20)]),
  );
  const values = { ...ODD_VALUES, ...large, ["\ufeff".padEnd(4_094, "k")]: "longest key" };
  for (const [key, value] of Object.entries(values)) await source.node.put(key, value);
  const { timestamp } = await source.node.put("session", "open", { ttl: "1h" });
  const file = join(await temporaryFolder(), "keys.jsonl");
  expect(await source.run(["export", file])).toMatchObject({ code: 0, stdout: "" });
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const lines = linesOf(await Bun.file(file).text());
  const end = Date.parse(lines[0].time) + lines.find(({ key }) => key === "session").ttlMs;
  expect(Math.abs(end - (timestamp / 1e3 + 3_600_000))).toBeLessThan(1_000);
  expect(await target.run(["import", file])).toMatchObject({ code: 0, stderr: "" });
  expect(await target.values()).toEqual({ ...values, session: "open" });
});

test("writes between the pages do not change the export", async () => {
  const { node, run } = await clusterOfPages(() =>
    node.transaction({
      put: [
        { key: "k/2400", value: "late" },
        { key: "late", value: "" },
      ],
      delete: ["k/2401"],
    }),
  );
  expect(linesOf((await run(["export"])).stdout).slice(1, -1)).toEqual(numberedKeys(2_500));
  expect(await node.get("late")).toHaveLength(1);
});

test("if the snapshot expires, the export fails without a file or any output", async () => {
  const { run } = await clusterOfPages(() => {
    throw cursorExpiredError("list", "too old");
  });
  const folder = await temporaryFolder();
  for (const file of ["-", join(folder, "keys.jsonl")]) {
    const stderr = expect.stringMatching(/the snapshot expired .*--prefix.*\(expired\)\n$/);
    expect(await run(["export", file])).toEqual({ code: 1, stdout: "", stderr });
  }
  expect(readdirSync(folder)).toEqual([]);
});

test("all pages are read before the first write to stdout, and a signal then leaves no last line", async () => {
  let laterPages = 0;
  const { url } = await clusterOfPages(() => laterPages++);
  const { context, written, stop } = cliKit(["export", "--server", url]);
  const pagesAtWrites: number[] = [];
  const writeBytes = (bytes: Uint8Array) => {
    if (pagesAtWrites.push(laterPages) === 2) stop.abort();
    return context.stdout.writeBytes(bytes);
  };
  expect(await runProgram({ ...context, stdout: { ...context.stdout, writeBytes } })).toBe(1);
  expect(pagesAtWrites).toEqual([2, 2]);
  expect(written.stdout).not.toContain('"end"');
});

test("a signal between the pages ends the export with the next step", async () => {
  const { url } = await clusterOfPages(() => stop.abort());
  const { context, written, stop } = cliKit(["export", "--server", url]);
  expect(await runProgram(context)).toBe(1);
  expect(written.stderr).toBe("hedgerow export: stopped before the end: export again (canceled)\n");
});

test("a prefix in place of the file creates no file, and the error names --prefix", async () => {
  const { run } = await startTransferCluster();
  const folder = await temporaryFolder();
  const { code, stderr } = await run(["export", `${folder}/config/`]);
  expect([code, stderr]).toEqual([2, expect.stringContaining("give a prefix with --prefix")]);
  expect(readdirSync(folder)).toEqual([]);
});

test("a file's name that may be meant as a prefix gets a warning that names --prefix", async () => {
  const { node, run } = await startTransferCluster();
  const folder = await temporaryFolder();
  await node.put(`${folder}/app.v1/key`, "value");
  const warnings = async (name: string, ...flags: string[]) => {
    const { code, stderr } = await run(["export", `${folder}/${name}`, ...flags]);
    return [code, stderr.match(/if you meant a prefix, give it with --prefix\n/g)?.length ?? 0];
  };
  expect(await warnings("app")).toEqual([0, 1]);
  expect(await warnings("app.v1")).toEqual([0, 1]);
  expect(await warnings("missing/app")).toEqual([2, 1]);
  expect(await warnings("keys.jsonl")).toEqual([0, 0]);
  expect(await warnings("part", "--prefix", "/")).toEqual([0, 0]);
});

test("a file whose name ends in .gz is gzip, and another packed ending gets a warning", async () => {
  const { run } = await clusterOfPages(() => {});
  const file = join(await temporaryFolder(), "keys.jsonl.gz");
  expect(await run(["export", file])).toMatchObject({ code: 0, stderr: "exported 2,500 keys\n" });
  const text = gunzipSync(await Bun.file(file).bytes()).toString();
  expect(linesOf(text).slice(1, -1)).toEqual(numberedKeys(2_500));
  expect((await run(["import", file])).stdout).toBe("2,500 keys: 2,500 unchanged\n");
  expect((await run(["export", `${file}.zip`])).stderr).toContain("will be plain text");
});

test("an existing file stays, and a missing folder is named", async () => {
  const { run } = await startTransferCluster();
  const file = join(await temporaryFolder(), "keys.jsonl");
  await Bun.write(file, "earlier");
  expect(await run(["export", file])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("exists"),
  });
  expect(await Bun.file(file).text()).toBe("earlier");
  const { code, stderr } = await run(["export", `${file}.missing/keys.jsonl`]);
  expect([code, stderr]).toEqual([
    2,
    expect.stringMatching(/cannot write .*: name a file in a writable folder/),
  ]);
});

test.each([
  ["export", "\r\u001b[Kread 2 keys\r\u001b[Kexported 2 keys\n"],
  ["import", expect.stringMatching(/^\r.\[Kread 1 key\r.*\[K$/s)],
])("on a terminal %s shows its progress, and erases it", async (name, stderr) => {
  const { url, run } = await startTransferCluster();
  const input = Buffer.from(exportOf(numberedKeys(2)));
  await run(["import"], input);
  const { context, written } = cliKit([name, "--server", url], {}, input);
  expect(await runProgram({ ...context, stderr: { ...context.stderr, isTerminal: true } })).toBe(0);
  expect(written.stderr).toEqual(stderr);
});
