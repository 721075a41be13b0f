import { expect, test } from "bun:test";
import { builtFiles, cycles, foreignPackages, wrongDirections } from "./imports.ts";
import { importsOf, pathsIn, type Source, sourceAt, sourcesOf } from "./sources.ts";

const file = (path: string, ...lines: string[]): Source => ({ path, text: lines.join("\n") });

test("imports in src point downward", async () => {
  const generated = await Promise.all((await pathsIn("src/gen")).map(sourceAt));
  expect(generated.length).toBeGreaterThan(0);
  expect(wrongDirections([...(await sourcesOf("src")), ...generated])).toEqual([]);
});

test("src has no built file, and src/gen only the code of protobuf files", async () => {
  expect(builtFiles(await pathsIn("src"))).toEqual([]);
  const built = ["src/gen/package/client.ts", "src/client/a.cjs", "src/a.js", "src/a.d.ts"];
  expect(builtFiles([...built, "src/gen/v1/a_pb.ts", "src/client/a.ts"])).toEqual(built);
});

test("files of src have no circular imports", async () => {
  expect(cycles(await sourcesOf("src"))).toEqual([]);
});

test("each package is imported only in its own folder", async () => {
  expect(foreignPackages(await sourcesOf("src"))).toEqual([]);
});

test("every kind of import is found, and none in texts and comments", () => {
  const source = file(
    "src/lease/all.ts",
    'import type { A } from "./a.ts";',
    'import { type B } from "./b.ts";',
    "import {",
    "  type C,",
    '} from "./c.ts";',
    'export type { D } from "./d.ts";',
    'export * from "./e.ts";',
    'import "./f.ts";',
    'type G = import("./g.ts").G;',
    'const h = await import("./h.ts");',
    '// import "./comment.ts";',
    "const text = \"import './text.ts'\";",
  );
  expect(importsOf(source).sort()).toEqual([..."abcdefgh"].map((name) => `./${name}.ts`));
});

test("an import that points up or sideways is found", () => {
  const up = file("src/lease/a.ts", 'import type { HedgerowNode } from "../node/api.ts";');
  const sideways = file("src/hashing/a.ts", 'import { HedgerowError } from "../errors.ts";');
  const unknown = file("src/utils/a.ts", "export const a = 1;");
  const outside = file("src/lease/b.ts", 'import "../../test/repo/house/sources.ts";');
  const bare = file("src/lease/c.ts", 'import { backoffMs } from "../runtime/runtime";');
  const fine = file("src/lease/d.ts", 'import { backoffMs } from "../runtime/runtime.ts";');
  const findings = wrongDirections([up, sideways, unknown, outside, bare, fine]);
  expect(findings.map((finding) => finding.path)).toEqual([
    up.path,
    sideways.path,
    unknown.path,
    outside.path,
    bare.path,
  ]);
});

test("an import of a built package is found, and so is generated code that imports upward", () => {
  const specifiers = [
    "hedgerow",
    "hedgerow/client",
    "hedgerow-client",
    "#client",
    "../../lib/a.js",
  ];
  const wrong = [
    ...specifiers.map((specifier) => file("src/testing/a.ts", `import "${specifier}";`)),
    file("src/gen/a_pb.ts", 'await import("../main.ts");'),
  ];
  for (const source of wrong) expect(wrongDirections([source]), source.text).toHaveLength(1);
  expect(wrongDirections([file("src/testing/a.ts", 'import "hono";')])).toEqual([]);
});

test("an import of the server by the client or by shared code is found, also of a type", () => {
  const line = 'import type { Fence } from "../store/ports.ts";';
  const wrong = ["client", "rpc", "portable", "api"].map((part) => file(`src/${part}/a.ts`, line));
  const reverse = file("src/node/a.ts", 'import { connect } from "../client/connect.ts";');
  const fine = file("src/client/b.ts", 'import "../rpc/errors.ts";', 'import "./a.ts";');
  const findings = wrongDirections([...wrong, reverse, fine]);
  expect(findings.map(({ path }) => path)).toEqual([...wrong, reverse].map(({ path }) => path));
});

test("a circular import is found, also between types", () => {
  const ring = [
    file("src/keys/a.ts", 'import { b } from "./b.ts";'),
    file("src/keys/b.ts", 'import type { C } from "./c.ts";'),
    file("src/keys/c.ts", 'import { a } from "./a.ts";'),
    file("src/keys/d.ts", 'import { a } from "./a.ts";'),
  ];
  expect(cycles(ring)).toEqual([
    {
      path: "src/keys/a.ts",
      problem: "a ring: src/keys/a.ts -> src/keys/b.ts -> src/keys/c.ts -> src/keys/a.ts",
    },
  ]);
});

test("a package in a foreign folder is found", () => {
  const line = 'const { Spanner } = await import("@google-cloud/spanner");';
  const strange = file("src/lease/a.ts", line);
  const own = file("src/store/spanner/a.ts", line);
  expect(foreignPackages([strange, own]).map((finding) => finding.path)).toEqual([strange.path]);
});
