import { expect, test } from "bun:test";
import { statSync } from "node:fs";
import { join } from "node:path";
import manifest from "../../../package.json";
import { leftForLater, looseVersions, machinePaths, retries } from "./files.ts";
import { type Source, sourceAt, sourcesOf } from "./sources.ts";

const file = (text: string): Source => ({ path: "src/lease/a.ts", text });

test("no file has open to-do notes", async () => {
  expect(leftForLater(await sourcesOf("src", "test", "bench", "scripts"))).toEqual([]);
  expect(leftForLater([file("a;\n// TO" + "DO: more\n")])).toEqual([
    {
      path: "src/lease/a.ts:2",
      problem: "leaves something for later: do it or drop it",
    },
  ]);
});

test("no file names a path of one machine", async () => {
  expect(machinePaths(await sourcesOf("src", "bench", "scripts"))).toEqual([]);
  for (const path of ["/work/someone", "/root", "/tmp/x", "/home/someone/x"]) {
    expect(machinePaths([file(`open("${path}");`)]), path).toHaveLength(1);
  }
  const fine = 'import "../work/a.ts"; route("/v1/root"); route("/workers"); dir + "/rooted";';
  expect(machinePaths([file(fine)])).toEqual([]);
});

test("no failed test runs again", async () => {
  const settings = await Promise.all([".ci/run", "package.json", "bunfig.toml"].map(sourceAt));
  const sources = await sourcesOf("test", "scripts");
  const others = sources.filter(({ path }) => !path.startsWith("test/repo/house/files."));
  expect(retries([...settings, ...others])).toEqual([]);
  const refused = [
    "bun test --retry 1",
    '"--retry=2"',
    "{ retry: 3 }",
    "{ timeout, retry }",
    "[test]\nretry = 1",
  ];
  for (const text of refused) expect(retries([file(text)]), text).toHaveLength(1);
  expect(retries([file('yield "retry: 5"; run("--retry-on");')])).toEqual([]);
});

test("of the sources, only the program can be executed", async () => {
  const modeOf = (path: string) => statSync(join(import.meta.dir, "../../..", path)).mode;
  const executable = (await sourcesOf("src")).filter(({ path }) => (modeOf(path) & 0o111) !== 0);
  expect(executable.map(({ path }) => path)).toEqual(["src/main.ts"]);
});

test("dependencies have exact versions", () => {
  expect(looseVersions(manifest)).toEqual([]);
  const loose = { dependencies: { a: "^1.0.0", b: "1.0.0" }, devDependencies: { c: "latest" } };
  expect(looseVersions(loose)).toEqual(["a@^1.0.0", "c@latest"]);
  expect(looseVersions({ devDependencies: { d: "link:./d", e: "link:e" } })).toEqual(["e@link:e"]);
});

test("the lock file has no download addresses", async () => {
  expect((await sourceAt("bun.lock")).text).not.toContain("://");
});
