import { afterAll, beforeAll, expect, test } from "bun:test";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { cli } from "../../kit/cli/cli-kit.ts";

const PATIENT = { timeoutMs: 60_000 };
let owner: Hedgerow;
let entry: Hedgerow;

beforeAll(async () => {
  const options = { store: "none", address: "127.0.0.1:0", tls: "none" } as const;
  owner = await Hedgerow.start(options, PATIENT);
  const http = { listen: "127.0.0.1:0" };
  entry = await Hedgerow.start({ ...options, http, join: [owner.address] }, PATIENT);
}, PATIENT.timeoutMs);
afterAll(() => Promise.all([entry.stop(), owner.stop()]), PATIENT.timeoutMs);

/** Runs `hedgerow spill` against the node that does not have the stores. */
function run(argv: readonly string[], stdin = "") {
  const server = ["--server", entry.httpUrl ?? ""];
  return cli(["spill", ...argv, ...server], {}, new TextEncoder().encode(stdin));
}

test("write, read, stats and close take a handle, at any node", async () => {
  const { handle } = owner.spill("orders", { expiryMs: 600_000 });
  const lines = Array.from({ length: 30_000 }, (_, i) => `${`order ${i}`.padEnd(99)}\n`).join("");
  const written = await run(["write", handle], lines);
  expect(written.stdout).toStartWith("30000 records written to orders, which holds 30000:\n");
  expect(await run(["read", handle])).toEqual({ code: 0, stdout: lines, stderr: "" });
  const last = await run(["read", handle, "--from", "29999", "--json"]);
  expect(JSON.parse(last.stdout)).toEqual({ index: 29_999, record: "order 29999".padEnd(99) });
  const beyond = await run(["read", handle, "--from", "40000"]);
  expect(beyond.stderr).toContain("holds 30000 records: none from 40000 on");
  expect((await run(["stats", handle])).stdout).toContain(`\nhandle: ${handle}\n`);
  expect(await run(["close", handle])).toEqual({ code: 0, stdout: "", stderr: "" });
  const late = await run(["write", handle], "one\n");
  expect([late.code, late.stdout]).toEqual([1, ""]);
  expect(late.stderr).toContain("spill store orders was closed");
  expect([...owner.spillStores(), ...entry.spillStores()]).toEqual([]);
});

test("write refuses limits beside a handle", async () => {
  await using store = owner.spill("limited");
  const refused = await run(["write", store.handle, "--memory", "1MB"], "one\n");
  expect(refused.stderr).toContain("leave out --memory, --disk and --expiry");
  expect(store.count).toBe(0);
});
