import { expect, test } from "bun:test";
import { Hedgerow, memoryNetwork, silentLogger } from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { withServer } from "./server-kit.ts";

const PROBLEM = "M could mean minutes or months: write m for minutes, or d for days";

/** Runs a command against a node that accepts transactions. */
function run(argv: readonly string[], stdin = "", environment = {}) {
  const node = { transaction: async () => ({ id: "x", version: "1", timestamp: 1 }) };
  return withServer(node, (url) =>
    cli([...argv, "--server", url], environment, Buffer.from(stdin)),
  );
}

test.each([
  [["put", "k", "v", "--ttl", "1M"], ""],
  [["put", "k", "v", "--ttl", "1M 12h"], ""],
  [["txn"], '{"put": [{"key": "k", "value": "v", "ttl": "1M"}]}'],
  [["spill", "write", "s", "--expiry", "1M"], ""],
])("%j with the unit M would erase data, and is refused", async (argv, stdin) => {
  expect(await run(argv, stdin)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(PROBLEM),
  });
});

test.each(["1m", "1H30M", "1M30S", "5000MS", "5000Ms"])(
  "--ttl %s is clear, and is accepted",
  async (ttl) => {
    expect(await run(["put", "k", "v", "--ttl", ttl])).toMatchObject({ code: 0, stderr: "" });
  },
);

test("serve with --keep-age 6M does not start", async () => {
  const ran = await cli(["serve", "--keep-age", "6M", "--log-level", "never"]);
  expect(ran).toMatchObject({ code: 2, stderr: `hedgerow serve: --keep-age 6M: ${PROBLEM}\n` });
});

test("a timeout with the unit M counts as minutes, with a warning", async () => {
  const put = ["put", "k", "v", "--ttl", "1m"];
  expect(await run([...put, "--timeout", "1M"])).toMatchObject({
    code: 0,
    stderr: "warning: --timeout 1M: M is read as minutes: write m\n",
  });
  const { stderr } = await run(put, "", { HEDGEROW_TIMEOUT: "1M" });
  expect(stderr).toBe("warning: HEDGEROW_TIMEOUT=1M: M is read as minutes: write m\n");
});

test("serve with the unit M in another flag warns in the format of its log", async () => {
  const flags = ["--sync-interval", "1M", "--log-format", "json"];
  const { process } = await serve(await testFolder(), flags);
  const lines = process.stderr.split("\n").filter((line) => line.includes("M is read as minutes"));
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([{ level: "warn" }]);
});

test("the library refuses the unit M in keepAge and ttl, and warns of it in other options", async () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) };
  const options = { store: `sqlite:${await testFolder()}/h.db`, network: memoryNetwork(), logger };
  const refused = { code: "invalid_argument", message: expect.stringContaining(PROBLEM) };
  await expect(Hedgerow.start({ ...options, keepAge: "6M" })).rejects.toMatchObject(refused);
  await using node = await Hedgerow.start({ ...options, syncInterval: "1M" });
  await expect(node.put("k", "v", { ttl: "1M" })).rejects.toMatchObject(refused);
  expect(warnings).toContain("syncInterval 1M: M is read as minutes: write m");
});
