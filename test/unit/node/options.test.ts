import { expect, test } from "bun:test";
import { resolveFlags } from "../../../src/cli/flag.ts";
import { SERVE_FLAGS } from "../../../src/cli/flags.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { parseDuration } from "../../../src/runtime/duration.ts";
import { checkOptions } from "../../../src/node/options/check-options.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { optionsOf } from "../../../src/node/options/settings.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { failureOf } from "../../kit/wait.ts";

test("without options a node has the defaults that are documented", () => {
  expect(checkOptions({})).toMatchObject({
    store: "sqlite:./hedgerow.db",
    address: null,
    lockTable: "locktable",
    lockName: "hedgerow",
    logTable: "logtable",
    label: null,
    leaseMs: null,
    tls: "auto",
  });
});

test("options, flags and variables come from one table: serve and the library accept the same", () => {
  const config = resolveFlags(SERVE_FLAGS, {}, {});
  const { address: _, ...checked } = checkOptions({ ...optionsOf(config), spillMemory: 1 });
  const { address: __, ...own } = checkOptions({ spillMemory: 1 });
  expect(checked).toEqual(own);
  const none = resolveFlags(SERVE_FLAGS, { logTable: "", lease: "3s" }, {});
  expect(checkOptions({ ...optionsOf(none), tls: "none" })).toMatchObject({
    logTable: "",
    leaseMs: 3_000,
  });
});

test("durations are milliseconds or text with a unit", () => {
  expect(checkOptions({ lease: "2s" }).leaseMs).toBe(2_000);
  expect(checkOptions({ lease: 2_500 }).leaseMs).toBe(2_500);
  expect(parseDuration("1.5m")).toBe(90_000);
  expect(parseDuration("500ms")).toBe(500);
  expect(parseDuration("1m30s")).toBe(90_000);
  for (const typed of ["30s", "30S", "30 s", " 30s\n", '"30s"', "0m 30s", "0.5 M"])
    expect(parseDuration(typed)).toBe(30_000);
  expect([parseDuration("0"), parseDuration("7d")]).toEqual([0, 604_800_000]);
  for (const wrong of [
    "",
    "2",
    "s",
    "1 0s",
    "1m30",
    "1,5s",
    "30s,",
    "2 days",
    "-2s",
    "1e3s",
    `${"9".repeat(400)}h`,
  ])
    expect(parseDuration(wrong)).toBeNull();
});

test("kept versions of a key: all, the newest, those of an age, or both", () => {
  expect(checkOptions({}).retention).toBeNull();
  const retention = (options: HedgerowOptions) => checkOptions(options).retention;
  expect(retention({ keepVersions: 5 })).toEqual({ keepVersions: 5, keepAgeMs: null });
  expect(retention({ keepAge: "720h" })).toEqual({ keepVersions: 1, keepAgeMs: 2_592_000_000 });
  const both = { keepVersions: 3, keepAge: 60_000 };
  expect(retention(both)).toEqual({ keepVersions: 3, keepAgeMs: 60_000 });
});

test("white space around names, paths and addresses is ignored; the lock's name is looked up", () => {
  const tls = { cert: "a.pem\n", key: " b.pem", ca: "c.pem" };
  const given = { store: "sqlite:x.db\n", name: " n ", label: "l\n", lockTable: "t\n", tls };
  expect(checkOptions({ ...given, join: ["a:1 "], lockName: "prod\n" })).toMatchObject({
    store: "sqlite:x.db",
    name: "n",
    label: "l",
    lockTable: "t",
    tls: { cert: "a.pem", key: "b.pem", ca: "c.pem" },
    join: ["a:1"],
    lockName: "prod\n",
  });
});

test("each invalid option is reported in one line with its name", async () => {
  const network = memoryNetwork();
  const unbound = { listen: false, store: "none" };
  for (const [options, named] of [
    [{ lease: "1s" }, /^lease: must be at least 2s/],
    [{ lease: "soon" }, /^lease: give a number with its unit/],
    [{ lease: Number.NaN }, /^lease: /],
    [{ syncInterval: 10 }, /^syncInterval: must be at least 2s/],
    [{ keepVersions: 0 }, /^keepVersions: /],
    [{ keepVersions: 1.5 }, /^keepVersions: /],
    [{ keepVersions: 10_001 }, /^keepVersions: /],
    [{ keepAge: "59s" }, /^keepAge: give .* minimum 1m/],
    [{ keepAge: "old" }, /^keepAge: give a number with its unit/],
    [{ lockTable: "a b" }, /^lockTable: give letters/],
    [{ lockName: "x".repeat(1025) }, /^lockName: give 1 to 1024 bytes/],
    [{ lockName: "\ud800" }, /^lockName: give 1 to 1024 bytes/],
    [{ name: 5 }, /^name: give a string/],
    [{ maxCalls: {} }, /^maxCalls: give a number/],
    [{ maxCalls: 0 }, /^maxCalls: /],
    [{ maxStreams: 1.5 }, /^maxStreams: /],
    [{ maxMessage: 1000 }, /^maxMessage: give a size from 1KiB to 64MiB/],
    [{ maxMessage: "65MiB" }, /^maxMessage: give a size from 1KiB to 64MiB/],
    [{ maxMessage: "much" }, /^maxMessage: give a size from 1KiB to 64MiB/],
    [{ join: "a" }, /^join: give host:port/],
    [{ join: [1] }, /^join: give an array of strings/],
    [{ tls: "maybe" }, /^tls: /],
    [{ ...unbound, tls: "none" }, /^listen: false needs the address/],
    [{ ...unbound, tls: "none", address: "127.0.0.1:0" }, /^listen: false needs/],
    [{ listen: false, address: "127.0.0.1:1" }, /^listen: false: your server cannot use/],
    [{ network, tls: { cert: "c", key: "k", ca: "a" } }, /^tls: a memory network has no conn/],
    [{ network, address: "a" }, /^address: give host:port/],
    [{ network: {} }, /^network: give the result of memoryNetwork\(\)/],
    [{ onSend: "hello" }, /^onSend: must be a function/],
    [{ leese: "2s" }, /leese/],
    [{ logTable: "" }, /--tls files\) or "none" \(--tls none\)/],
  ] as const) {
    const error = await failureOf(Hedgerow.start(options as unknown as HedgerowOptions));
    expect(error).toMatchObject({
      code: "invalid_argument",
      message: expect.stringMatching(named),
    });
    expect(error).not.toMatchObject({ message: expect.stringContaining("\n") });
  }
});
