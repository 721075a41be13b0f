import { expect, test } from "bun:test";
import { cli } from "../../kit/cli/cli-kit.ts";
import { run, withServer } from "./server-kit.ts";

const keysIn = (stdout: string) => (JSON.parse(stdout) as { key: string }[]).map(({ key }) => key);

test("keys prints the keys with a prefix, with the times of their first and last version", async () => {
  await withServer({}, async (url) => {
    for (const key of ["user/2", "user/1", "other", "user/1"])
      await cli(["put", key, "v", "--server", url]);
    expect(await cli(["keys", "user/", "--server", url])).toEqual({
      code: 0,
      stderr: "",
      stdout:
        "FIRST WRITTEN                LAST WRITTEN                 KEY\n" +
        "2025-01-02T03:04:05.123457Z  2025-01-02T03:04:05.123459Z  user/1\n" +
        "2025-01-02T03:04:05.123456Z  2025-01-02T03:04:05.123456Z  user/2\n",
    });
    const all = await cli(["keys", "--json", "--server", url]);
    expect(keysIn(all.stdout)).toEqual(["other", "user/1", "user/2"]);
  });
});

test("keys of several pages are printed as one list", async () => {
  const keys = async ({ pageToken = "" } = {}) => {
    const [key, nextPageToken] = pageToken === "" ? ["a", "a"] : ["b", null];
    return { keys: [{ key, oldest: 1e15, newest: 1e15 }], nextPageToken };
  };
  expect(keysIn((await run({ keys }, "keys", "--json")).stdout)).toEqual(["a", "b"]);
});

test("without a matching key stderr says so", async () => {
  const stderr = 'no key begins with "x"\n';
  expect(await run({}, "keys", "x")).toEqual({ code: 0, stdout: "", stderr });
  expect((await run({}, "keys", "x", "--json")).stdout).toBe("[]\n");
});

test("invisible characters of a key are escaped", async () => {
  await withServer({}, async (url) => {
    for (const key of ["\ufeffk", "k\u200b", "k\r"]) await cli(["put", key, "v", "--server", url]);
    const { stdout } = await cli(["keys", "--server", url]);
    for (const shown of ["\\ufeffk", "k\\u200b", "k\\r"]) expect(stdout).toContain(`  ${shown}\n`);
  });
});
