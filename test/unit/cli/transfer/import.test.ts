import { expect, test } from "bun:test";
import { gzipSync } from "node:zlib";
import { runProgram } from "../../../../src/cli/program.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { cli, cliKit } from "../../../kit/cli/cli-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { exportOf, numberedKeys, ODD_VALUES, startTransferCluster } from "./transfer-kit.ts";

const NO_SERVER = ["--server", `http://127.0.0.1:${freePort()}`];
const base64 = (text: string) => Buffer.from(text).toBase64();
const ODD_ENTRIES = Object.entries(ODD_VALUES).map(([key, value]) => ({ key, value }));

function etcdOf(kvs: readonly object[], count = kvs.length): string {
  return `${JSON.stringify({ header: { revision: 7 }, kvs, count })}\n`;
}

function consulOf(items: readonly object[]): string {
  return `${JSON.stringify(items, null, "\t")}\n`;
}

const FORMATS = {
  Hedgerow: exportOf(ODD_ENTRIES),
  etcd: etcdOf(
    ODD_ENTRIES.map(({ key, value }) => ({ key: base64(key), value: base64(value) || undefined })),
  ),
  Consul: consulOf(ODD_ENTRIES.map(({ key, value }) => ({ key, flags: 0, value: base64(value) }))),
};

test.each(Object.entries(FORMATS))(
  "a file of %s gives the same keys as Windows saves it",
  async (_, text) => {
    const { run, values } = await startTransferCluster();
    expect(await run(["import"], text)).toEqual({
      code: 0,
      stdout: "6 keys: 6 created\n",
      stderr: "",
    });
    expect(await values()).toEqual(ODD_VALUES);
    const crlf = text.replaceAll("\n", "\r\n");
    const utf16 = (text: string) => Buffer.from(text, "utf16le");
    const marked = `\ufeff${crlf}`;
    for (const saved of [
      crlf,
      `\n${crlf}\r\n`,
      text.trimEnd(),
      marked,
      utf16(marked),
      utf16(marked).swap16(),
      text.replaceAll("\n", "\r"),
    ])
      expect(await run(["import"], saved)).toEqual({
        code: 0,
        stdout: "6 keys: 6 unchanged\n",
        stderr: "",
      });
  },
);

const jq = (value: unknown) => `${JSON.stringify(value, null, 2)}\n`;
const objectsOf = (text: string): unknown[] =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

test("exports in a row, after jq and as gzip give the same keys", async () => {
  const { run, values } = await startTransferCluster();
  // The parts overlap.
  const parts = [ODD_ENTRIES.slice(0, 4), [], ODD_ENTRIES.slice(3)];
  const kvs = parts.map((part) =>
    part.map(({ key, value }) => ({ key: base64(key), mod_revision: 7, value: base64(value) })),
  );
  const consul = parts.map((part) =>
    part.map(({ key, value }) => ({ key, flags: 0, value: base64(value) })),
  );
  const ours = parts.map((part) => exportOf(part));
  const etcd = kvs.map((part) => etcdOf(part));
  const inputs = {
    "etcd's in a row": etcd.join(""),
    "etcd's after jq -s": jq(objectsOf(etcd.join(""))),
    "etcd's after jq .kvs": kvs.map(jq).join(""),
    "Consul's in a row": consul.map(consulOf).join(""),
    "Consul's after jq -s": jq(consul),
    "ours in a row": ours.join(""),
    "ours after jq .": objectsOf(ours.join("")).map(jq).join(""),
    "ours after jq -s": jq(objectsOf(ours.join(""))),
    "ours after jq -cs": JSON.stringify(objectsOf(FORMATS.Hedgerow)),
    "of two systems": `${ours[0]}${etcd[2]}`,
    gzip: gzipSync(FORMATS.Hedgerow),
    "gzip of UTF-16": gzipSync(Buffer.from(`\ufeff${FORMATS.etcd}`, "utf16le")),
    "gzip files in a row": Buffer.concat(ours.map((text) => gzipSync(text))),
  };
  let outcome = "created";
  for (const [name, input] of Object.entries(inputs)) {
    const stdout = `6 keys: 6 ${outcome}\n`;
    expect(await run(["import"], input), name).toEqual({ code: 0, stdout, stderr: "" });
    outcome = "unchanged";
  }
  expect(await values()).toEqual(ODD_VALUES);
});

test("in a file with two exports each lifetime counts from its own export, and errors name the export", async () => {
  const { run, values } = await startTransferCluster();
  const hoursAgo = (hours: number, key: string) =>
    exportOf([{ key, value: "", ttlMs: 7_200_000 }], new Date(Date.now() - hours * 3_600_000));
  const { stdout } = await run(["import"], hoursAgo(3, "ended") + hoursAgo(1, "alive"));
  expect([stdout, await values()]).toEqual(["2 keys: 1 created, 1 expired\n", { alive: "" }]);
  const twice = ["old", "new"].map((value) => etcdOf([{ key: "YQ==", value: base64(value) }]));
  expect((await run(["import"], twice.join(""))).stderr).toStartWith(
    'export 2, entry 1, "a": an earlier entry has the same key with another value',
  );
});

test("existing keys are kept and named, a dry run writes nothing, and --replace writes only what differs", async () => {
  const { node, run, values } = await startTransferCluster();
  await node.put("k/0000", "value 0");
  await node.put("k/0001", "mine");
  await node.put("k/0002", "value 2", { ttl: "1h" });
  await node.put("k/0003", "deleted");
  await node.delete("k/0003");
  const input = exportOf(numberedKeys(5));
  const before = await values();
  expect((await run(["import", "--dry-run", "--replace"], input)).stdout).toBe(
    "5 keys: 2 created, 2 replaced, 1 unchanged (dry run: nothing was written)\n",
  );
  expect(await values()).toEqual(before);
  expect(await run(["import"], input)).toEqual({
    code: 0,
    stdout: "5 keys: 2 created, 1 unchanged, 2 kept\n",
    stderr: expect.stringMatching(/^"k\/0001" exists .*--replace.*\n"k\/0002" exists .*\n$/),
  });
  expect(await values()).toEqual({ ...before, "k/0003": "value 3", "k/0004": "value 4" });
  const counts = { created: 0, replaced: 2, unchanged: 3, kept: 0, expired: 0, invalid: 0 };
  expect(JSON.parse((await run(["import", "--replace", "--json"], input)).stdout)).toEqual({
    dryRun: false,
    ...counts,
  });
  expect(await node.get("k/0001")).toMatchObject([{ value: "value 1" }]);
  expect((await node.get("k/0002"))[0]?.ttlMs).toBeUndefined();
  expect(await node.get("k/0000", { limit: -1 })).toHaveLength(1);
});

test("a key that another writer creates between the import's read and write is kept", async () => {
  const { node, run, values } = await startTransferCluster();
  await node.put("k/0000", "mine");
  const transaction = node.transaction.bind(node);
  let calls = 0;
  node.transaction = async (...call) => {
    if (++calls === 2) await node.put("k/0001", "theirs");
    return await transaction(...call);
  };
  expect((await run(["import"], exportOf(numberedKeys(3)))).stdout).toBe(
    "3 keys: 1 created, 2 kept\n",
  );
  expect(await values()).toEqual({ "k/0000": "mine", "k/0001": "theirs", "k/0002": "value 2" });
});

test("after a failed transaction a second run writes only the rest", async () => {
  const { node, run, values } = await startTransferCluster();
  const transaction = node.transaction.bind(node);
  let calls = 0;
  node.transaction = async (...call) => {
    if (++calls > 3) throw new HedgerowError("forbidden", "no more writes");
    return await transaction(...call);
  };
  const input = exportOf(numberedKeys(2_000));
  const stderr = expect.stringMatching(
    /^the import is incomplete after 294 of 2,000 keys: .*run it again.*\n.*no more writes/,
  );
  expect(await run(["import"], input)).toEqual({ code: 1, stdout: "", stderr });
  node.transaction = transaction;
  expect((await run(["import"], input)).stdout).toBe("2,000 keys: 1,706 created, 294 unchanged\n");
  expect(Object.entries(await values()).map(([key, value]) => ({ key, value }))).toEqual(
    numberedKeys(2_000),
  );
});

test("lifetimes count from the export's time, and never grow", async () => {
  const { node, run } = await startTransferCluster();
  const HOUR_MS = 3_600_000;
  const importAt = (hours: number, entries: readonly object[]) =>
    run(["import"], exportOf(entries, new Date(Date.now() + hours * HOUR_MS)));
  const entries = [
    { key: "ended", value: "", ttlMs: HOUR_MS },
    { key: "alive", value: "", ttlMs: 3 * HOUR_MS },
  ];
  expect((await importAt(-2, entries)).stdout).toBe("2 keys: 1 created, 1 expired\n");
  expect(await node.get("ended")).toEqual([]);
  expect(((await node.get("alive"))[0]?.ttlMs ?? 0) / HOUR_MS).toBeCloseTo(1, 1);
  const early = [
    { key: "early", value: "", ttlMs: HOUR_MS },
    { key: "short", value: "", ttlMs: 1 },
  ];
  expect((await importAt(2, early)).stdout).toBe("2 keys: 2 created\n");
  expect(await node.get("early")).toMatchObject([{ ttlMs: HOUR_MS }]);
});

test("invalid entries are all named, and nothing is written without --skip-invalid", async () => {
  const { run, values } = await startTransferCluster();
  const input = exportOf([
    { key: "valid", value: "first" },
    { key: "__hedgerow/due/x", value: "" },
    { key: "__schedule/x", value: "" },
    { key: "", value: "" },
    { key: "k".repeat(4_097), value: "" },
    { key: "large", value: "v".repeat(2 * 2 ** 20 + 1) },
    { key: "half", value: "\ud800" },
    { key: "valid", value: "second" },
  ]);
  const { code, stderr } = await run(["import"], input);
  expect([code, ...stderr.trimEnd().split("\n")]).toEqual([
    2,
    ...[
      /^line 3, "__hedgerow\/due\/x": keys that begin with __hedgerow\/ are Hedgerow's own/,
      /^line 4, "__schedule\/x": keys that begin with __schedule\/ are Hedgerow's own/,
      /^line 5, "": key is empty/,
      /^line 6, "k{200}"\.\.\.: key is 4097 bytes/,
      /^line 7, "large": value is 2097153 bytes/,
      /^line 8, "half": value is not well-formed/,
      /^line 9, "valid": an earlier entry has the same key/,
      /^hedgerow import: 7 keys cannot be imported, so nothing was written: .*--skip-invalid$/,
    ].map((line) => expect.stringMatching(line)),
  ]);
  expect(await values()).toEqual({});
  expect((await run(["import", "--skip-invalid"], input)).stdout).toBe(
    "8 keys: 1 created, 7 invalid\n",
  );
  expect(await values()).toEqual({ valid: "first" });
});

const [HEADER = "", FIRST = "", SECOND = "", TRAILER = ""] = exportOf(numberedKeys(2)).split(
  /(?<=\n)/,
);
const withThirdLine = (line: string) => `${HEADER}${FIRST}${line}\n${TRAILER}`;

test.each<[string, string | Uint8Array]>([
  ["the input is empty", ""],
  ["line 1 is not the start of an export", "key\nvalue\n"],
  ["line 1 is not the header of an export", FIRST + SECOND + TRAILER],
  ["line 1 is not the header of an export", JSON.stringify({ name: "secret" }, null, 2)],
  ["line 1 names version 3 of the format", HEADER.replace('"version":1', '"version":3')],
  ['line 1 needs "version": 1 or 2, and a "time"', HEADER.replace("Z", "")],
  ["line 3 is not valid JSON", withThirdLine('{"key":"a","value":"secret}')],
  ["line 5 is not valid JSON", withThirdLine("\r\n\r\nsecret")],
  ["line 3 is not UTF-8", Buffer.from(withThirdLine('{"key":"größe","value":""}'), "latin1")],
  ['line 3 needs the texts "key" and "value"', withThirdLine('{"key":"a","value":1}')],
  ["line 3 has a field other than", withThirdLine('{"key":"a","value":"","ttl":5000}')],
  ["line 3 needs whole milliseconds", withThirdLine('{"key":"a","value":"","ttlMs":0}')],
  ["line 3 is incomplete", HEADER + FIRST + SECOND.slice(0, 10)],
  ["the export ends after line 3, without its last line", HEADER + FIRST + SECOND],
  ['line 3 has another "count" than the 1 ', HEADER + FIRST + TRAILER],
  ["the export ends after line 5, without its", HEADER + FIRST + SECOND + TRAILER + HEADER],
  ["the export ends after line 2, without its", HEADER + FIRST + HEADER + FIRST + SECOND + TRAILER],
  ["the export ends after line 7, without its", jq(objectsOf(HEADER + FIRST))],
  ["line 5 is not the header of an export", HEADER + FIRST + SECOND + TRAILER + FIRST],
  [
    "line 6 has a field other than",
    objectsOf(`${HEADER}{"key":"a","value":"","ttl":1}`).map(jq).join(""),
  ],
  ["no key has a value", jq([{ key: "YQ==", mod_revision: 7 }])],
  ["line 1 has entry 1 without Consul's", "[[[]]]"],
  ["the input is damaged or incomplete gzip", gzipSync(FORMATS.Hedgerow).subarray(0, -1)],
  [
    "the input is damaged or incomplete gzip",
    Buffer.concat([gzipSync(FORMATS.etcd), Buffer.from("\0secret")]),
  ],
  ["the input is packed as zstd: unpack it first", Bun.zstdCompressSync(FORMATS.Hedgerow)],
  ["the input is damaged UTF-16", Buffer.from(`\ufeff${HEADER}`, "utf16le").subarray(0, -1)],
  ["the input has zero bytes", Buffer.from(HEADER, "utf16le")],
  ["etcd counted 2 keys, and the input has 1", etcdOf([{ key: "YQ==" }], 2)],
  ["line 1 has etcd's entry 2 without", etcdOf([{ key: "YQ==" }, { key: "?" }])],
  ["line 1 has entry 1 without Consul's", '[{"key":"a","value":"text","version":"1"}]'],
  ["line 7 is not valid JSON", FORMATS.Consul.replace("},", "}")],
  ["line 7 is not valid JSON", FORMATS.Consul.replace("},", "}").replaceAll("\n", "\r")],
  ["line 7 is not valid JSON", FORMATS.Consul.replace("},", "}").replaceAll("\n", "\r\n")],
])(
  "damaged input is refused before any call, also with --skip-invalid: %s",
  async (message, input) => {
    const { code, stderr } = await cli(
      ["import", "--skip-invalid", ...NO_SERVER],
      {},
      Buffer.from(input),
    );
    expect([code, stderr]).toEqual([2, expect.stringContaining(`hedgerow import: ${message}`)]);
    expect(stderr).not.toContain("secret");
  },
);

test("etcd's keys without any value replace nothing, unless an entry has an explicit empty value", async () => {
  const { node, run, values } = await startTransferCluster();
  await node.put("a", "mine");
  const [a, b] = [{ key: base64("a") }, { key: base64("b") }];
  expect(await run(["import", "--replace", "--skip-invalid"], etcdOf([a, b]))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("no key has a value: run etcdctl without --keys-only"),
  });
  expect(await values()).toEqual({ a: "mine" });
  await run(["import", "--replace"], etcdOf([a, { ...b, value: "" }]));
  expect(await values()).toEqual({ a: "", b: "" });
});

test("a missing file is named", async () => {
  const { code, stderr } = await cli(["import", "missing.jsonl", ...NO_SERVER]);
  expect([code, stderr]).toEqual([2, expect.stringContaining("cannot read missing.jsonl")]);
});

test("a signal ends an import that waits for stdin", async () => {
  const { context, written, stop } = cliKit(["import", ...NO_SERVER]);
  const stdin = () =>
    new ReadableStream<Uint8Array>({ pull: () => stop.abort() }, { highWaterMark: 0 });
  expect(await runProgram({ ...context, stdin })).toBe(1);
  expect(written.stderr).toContain("stopped: nothing was written");
});

test("a signal during the writes ends the import with its progress and the next step", async () => {
  const { node, url } = await startTransferCluster();
  const input = Buffer.from(exportOf(numberedKeys(2_000)));
  const { context, written, stop } = cliKit(["import", "--server", url], {}, input);
  const transaction = node.transaction.bind(node);
  let calls = 0;
  node.transaction = async (...call) => {
    if (++calls === 10) stop.abort();
    return await transaction(...call);
  };
  expect(await runProgram(context)).toBe(1);
  expect(written.stderr).toMatch(
    /^hedgerow import: stopped after [1-9]\d\d? of 2,000 keys: run the import again to continue \(canceled\)\n$/,
  );
});

test("a key with Consul's flags stops the import, unless the flags may be dropped", async () => {
  const { run, values } = await startTransferCluster();
  const input = consulOf([{ key: "k", flags: 42, value: base64("v") }]);
  const refused = await run(["import"], input);
  expect([refused.code, await values()]).toEqual([2, {}]);
  expect(refused.stderr).toContain("--drop-flags");
  expect((await run(["import", "--drop-flags"], input)).code).toBe(0);
  expect(await values()).toEqual({ k: "v" });
});
