// Prepares each language's runner with the table's cases, for today's clients or a release's.
import { existsSync } from "node:fs";
import { cp, mkdir, rename, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { buildGoProgram } from "../interop/go-kit.ts";
import { installPythonClient } from "../kit/python.ts";
import type { Release } from "../kit/released.ts";
import type { Language } from "./case.ts";
import { TABLE } from "./table.ts";

const ROOT = join(import.meta.dir, "../..");
/** Stays between runs, so each release is extracted once. */
const OUTPUT = join(ROOT, ".tmp/values");

/** Each language's command, which takes the URL of its node. */
export type Programs = Readonly<Record<Language, (url: string) => readonly string[]>>;

export async function preparePrograms(release?: Release): Promise<Programs> {
  const name = release?.name ?? "current";
  const root = release === undefined ? ROOT : await extractOnce(release);
  const folder = join(OUTPUT, name, "values");
  const path = (file: string) => join(folder, file);
  await rm(folder, { recursive: true, force: true });
  await cp(join(import.meta.dir, "runners"), folder, { recursive: true });
  await mkdir(path("node_modules"));
  await symlink(join(root, "clients/node"), path("node_modules/hedgerow-client"));
  await Bun.write(path("package.json"), "{}");
  await Bun.write(path("node.json"), JSON.stringify(casesIn("Node")));
  await Bun.write(path("python.json"), JSON.stringify(casesIn("Python")));
  await Bun.write(path("cases.go"), goSource(casesIn("Go")));
  const goFiles = [path("runner.go"), path("types.go"), path("cases.go")] as const;
  const [go, python] = await Promise.all([
    buildGoProgram(goFiles, { name, folder: join(root, "clients/go") }),
    installPythonClient(),
  ]);
  const sources = `PYTHONPATH=${join(root, "clients/python/src")}`;
  return {
    Node: (url) => ["node", path("runner.mjs"), url, path("node.json")],
    Python: (url) => ["env", sources, python, path("runner.py"), url, path("python.json")],
    Go: (url) => [go, url],
  };
}

export async function extractOnce(release: Release): Promise<string> {
  const root = join(OUTPUT, release.name, "release");
  if (existsSync(root)) return root;
  const partial = `${root}-${process.pid}`;
  await release.extract(partial, "clients");
  await rename(partial, root);
  return root;
}

/** The texts of each case in one language. It sends those with a `value`, and receives those with a `readAs`. */
function casesIn(language: Language) {
  return TABLE.map(({ type, value, readAs = type, arrives = value }, number) => {
    return {
      number,
      type: type[language],
      value: value[language],
      readAs: readAs[language],
      arrives: arrives[language],
    };
  });
}

function goSource(cases: ReturnType<typeof casesIn>): string {
  const [written, read, calls]: [string[], string[], string[]] = [[], [], []];
  for (const { number: n, type, value, readAs, arrives } of cases) {
    const fieldOf = (kind?: string) => `C${n} *Box[${kind}] \`json:"c${n},omitempty"\``;
    if (value !== undefined) {
      written.push(fieldOf(type));
      const field = `func(s *Written) **Box[${type}] { return &s.C${n} }`;
      calls.push(`addSender("${n}", func() ${type} { return ${value} }, ${field})`);
    }
    if (readAs !== undefined) {
      read.push(fieldOf(readAs));
      const expected = arrives === undefined ? "nil" : `func() ${readAs} { return ${arrives} }`;
      const field = `func(s *Read) *Box[${readAs}] { return s.C${n} }`;
      calls.push(`addReceiver("${n}", ${expected}, ${field})`);
    }
  }
  const steps = 'Steps int `json:"steps"`';
  return `package main
import ("encoding/json"; "math"; "time")
type Written struct {\n${[steps, ...written].join("\n")}\n}
type Read struct {\n${[steps, ...read].join("\n")}\n}
func addCases() {\n${calls.join("\n")}\n}
`;
}
