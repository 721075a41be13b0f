import { expect, test } from "bun:test";
import { cli } from "../../kit/cli/cli-kit.ts";
import { PROGRAM, Process, testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { withServer } from "./server-kit.ts";

test("a key in Latin-1 is refused, and a key with U+FFFD in UTF-8 is written", async () => {
  const folder = await testFolder();
  const keys: string[] = [];
  const put = async (key: string) => {
    keys.push(key);
    return { id: "x", version: "1", timestamp: 1 };
  };
  // Only a shell can pass bytes that are not UTF-8.
  const putKey = (escaped: string) =>
    withServer({ put }, async (url) => {
      const shell = ["sh", "-c", `exec "$@" put "$(printf '${escaped}')" "" --server ${url}`, "sh"];
      const process = new Process(PROGRAM, folder, {}, shell);
      return { code: await process.ended(), stderr: process.stderr };
    });
  expect(await putKey("b\\344r")).toEqual({
    code: 2,
    stderr: "hedgerow: argument 2 is not UTF-8: convert it, for example with iconv\n",
  });
  expect(await putKey("b\\357\\277\\275r")).toEqual({ code: 0, stderr: "" });
  expect(keys).toEqual(["b\ufffdr"]);
});

test("txn accepts a byte order mark and the version none, and broadcast a member's name", async () => {
  const { url, peer } = await serve(await testFolder(), ["--name", "first"]);
  const run = (argv: readonly string[], stdin = Buffer.alloc(0)) =>
    cli(argv, { HEDGEROW_SERVER: url }, stdin);
  const create = (key: string, version: string) =>
    JSON.stringify({ if: [{ key, version }], put: [{ key, value: "\ufeffä" }] });
  const ran = [
    await run(["txn"], Buffer.from(`\ufeff${create("a", "")}`)),
    await run(["txn"], Buffer.from(create("b", "none"))),
    await run(["broadcast", "hello", "--only", "first"]),
  ];
  expect(ran.map(({ stderr }) => stderr)).toEqual(["", "", ""]);
  expect(ran[2]?.stdout).toStartWith(peer);
  expect((await run(["get", "a", "--json"])).stdout).toContain('"value":"\ufeffä"');
  expect((await run(["txn"], Buffer.from(create("b", "none")))).stderr).toEndWith("(conflict)\n");
  expect((await run(["broadcast", "hello", "--only", "second"])).stderr).toContain(
    "no member second",
  );
});
