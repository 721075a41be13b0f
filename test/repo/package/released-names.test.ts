// Names of the last release, which users have in their programs, commands and alerts.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { sourcesOf } from "../house/sources.ts";
import { LAST_RELEASE as release } from "../../kit/released.ts";

const ROOT = join(import.meta.dir, "../../..");

/** What no node or client of the last release needs beside this version. */
const REMOVED_FROM_PROTO =
  /"((HoldLock|HoldSemaphore|(Forward)?KeepHold|FindAttempts|Batch|Carry)(Request|Response|Call|Reply)?|legacy_holder)".* was deleted/;

/** Exported names of a module that only exports those of others. */
const exportsOf = (text: string) => text.replace(/"[^"]*"/g, "").match(/\b[A-Za-z]\w*/g) ?? [];

const optionsOf = (text: string) => {
  const [, body = ""] = /^export interface HedgerowOptions [^{]*\{(.*?)^\}/ms.exec(text) ?? [];
  return body.match(/^ {2}readonly \w+/gm) ?? [];
};

/** Each command with its flags and variables, from the snapshots of the help texts. */
const flagsOf = (text: string) =>
  Array.from(text.matchAll(/`the help of (.*?) 1`\] = `(.*?)`;/gs), ([, command, help = ""]) =>
    Array.from(help.matchAll(/--[\w-]+|HEDGEROW_\w+/g), ([name]) => `${command} ${name}`),
  ).flat();

/** Each metric with its labels, from the page of metrics. */
const metricsOf = (text: string) => {
  const [, table = ""] = /<!-- metrics -->(.*?)<!--/s.exec(text) ?? [];
  return table.split("\n").flatMap((row) => {
    const [, name = "", , labels = ""] = row.split("|");
    const [metric, ...others] = `${name} ${labels}`.match(/\w+/g) ?? [];
    if (metric === undefined || metric === "metric") return [];
    return [metric, ...others.map((label) => `${metric} ${label}`)];
  });
};

describe("the node", () => {
  test.each([
    ["exports of the library", "src/index.ts", exportsOf, 60],
    ["options of the library", "src/node/options/options.ts", optionsOf, 30],
    ["flags and variables", "test/unit/cli/__snapshots__/program.test.ts.snap", flagsOf, 200],
    ["HTTP endpoints", "src/http/demo.ts", (text: string) => text.match(/"\/\w+"/g) ?? [], 6],
    ["metrics and labels", "docs/reference/metrics.md", metricsOf, 60],
  ] as const)("all %s still exist", async (_, path, namesOf, least) => {
    const released = namesOf(release.text(path));
    expect(released.length).toBeGreaterThan(least);
    const today = new Set<string>(namesOf(await Bun.file(join(ROOT, path)).text()));
    expect(released.filter((name) => !today.has(name))).toEqual([]);
  });

  test("all variables and paths of the command line and the listeners still exist", async () => {
    const namesOf = (text: string) => text.match(/HEDGEROW_[A-Z_]+|"\/[a-z][\w./]*\w"/g) ?? [];
    const sources = await sourcesOf("src");
    const today = new Set(sources.flatMap(({ text }) => namesOf(text)));
    const released = release
      .files("src")
      .filter((path) => /^src\/(cli|http)\//.test(path))
      .flatMap((path) => namesOf(release.text(path)));
    expect(released.length).toBeGreaterThan(15);
    expect(released.filter((name) => !today.has(name))).toEqual([]);
  });

  test("the client API still has all methods, except the streams that let holders overlap", async () => {
    const path = "proto/hedgerow/v1/hedgerow.proto";
    const methodsOf = (text: string): string[] => text.match(/(?<=^ +rpc )\w+/gm) ?? [];
    const today = methodsOf(await Bun.file(join(ROOT, path)).text());
    const removed = methodsOf(release.text(path)).filter((name) => !today.includes(name));
    expect(removed).toEqual(["HoldLock", "HoldSemaphore", "KeepHold"]);
  });

  test("each protobuf field keeps its number, name and type, or is reserved", async () => {
    const folder = await temporaryFolder();
    await release.extract(folder);
    const breaking = [join(ROOT, "node_modules/.bin/buf"), "breaking"];
    const child = Bun.spawnSync([...breaking, "--against", join(folder, "proto")], { cwd: ROOT });
    const breaks = `${child.stdout}${child.stderr}`.trim().split("\n");
    expect(breaks.filter((line) => line !== "" && !REMOVED_FROM_PROTO.test(line))).toEqual([]);
  });
});

/** Names in the `__all__` of a Python module, and its public functions and methods. */
const pythonNamesOf = (text: string) => [
  ...(/^__all__ = \[.*?\]/ms.exec(text)?.[0].match(/"\w+"/g) ?? []),
  // The package never exported `is_async` or `connection_to`.
  ...(text.match(/\bdef (?!(?:is_async|connection_to)\b)[a-z]\w*/g) ?? []),
];

/** Exported types, functions and errors of a Go file, and the exported methods of its exported types. */
const goNamesOf = (text: string) =>
  Array.from(
    text.matchAll(/^(?:type |func (?:\(\w+ \*?([A-Z]\w*)\) )?|\t(?=Err\w+ +=))([A-Z]\w*)/gm),
    ([, receiver = "", name]) => `${receiver}.${name}`,
  );

describe("the clients", () => {
  test.each([
    [
      "Python",
      /^clients\/python\/src\/hedgerow\/(__init__|_?(async_)?cluster|_attach\/(async_)?cluster|testing)\.py$/,
      pythonNamesOf,
    ],
    ["Go", /^clients\/go\/(hedgerowtest\/)?\w+(?<!_test)\.go$/, goNamesOf],
  ] as const)("all public names of the client for %s still exist", async (_, paths, namesOf) => {
    const isPublic = (path: string) => paths.test(path);
    const released = release
      .files("clients")
      .filter(isPublic)
      .flatMap((path) => namesOf(release.text(path)));
    expect(released.length).toBeGreaterThan(50);
    const files = [...new Bun.Glob("clients/**/*.{go,py}").scanSync(ROOT)].filter(isPublic);
    const texts = await Promise.all(files.map((path) => Bun.file(join(ROOT, path)).text()));
    const today = new Set(texts.flatMap(namesOf));
    expect(released.filter((name) => !today.has(name))).toEqual([]);
  });
});
