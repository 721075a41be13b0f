// Each program of the manual passes its language's checker. The controls are wrong programs in the same run.
import { expect, test } from "bun:test";
import { mypyProblems, type Programs, tscProblems, vetProblems } from "./checkers.ts";
import { programsOf } from "./examples.ts";
import { type CodeBlock, PAGES } from "./manual.ts";

/** The first test may install Python's packages, or analyze Go's standard library. */
const TIMEOUT_MS = 600_000;

/** Whether a block needs packages that only the extended suite installs. Its test there checks it. */
const needsPackages = ({ page, name }: CodeBlock): boolean =>
  page === "docs/guide/frameworks.md" || // frameworks/checkers.test.ts
  page === "docs/guide/django.md" || // its modules import each other, so scripts/check.ts checks them together
  (page === "docs/reference/protocol.md" && name === "grpc"); // test/interop/go.test.ts

const BLOCKS = PAGES.flatMap((page) => programsOf(page)).filter(
  (block) => block.name !== "fragment" && !needsPackages(block),
);

/** The programs in a language. A path is made of the page, the program's name, a number and the ending. */
function programsIn(language: string, ending: string, edit = (source: string) => source): Programs {
  const blocks = BLOCKS.filter((block) => block.language === language);
  expect(blocks).not.toBeEmpty();
  return Object.fromEntries(
    blocks.map(({ page, name, source }, i) => [
      `${page}_${name}_${i}`.replace(/\W+/g, "_") + ending,
      edit(source),
    ]),
  );
}

/** A module of the guide to actors, under the name by which other programs import it. */
function moduleIn(name: string, language: string, ending: string): Programs {
  const block = BLOCKS.find(
    (each) =>
      each.page === "docs/guide/actors.md" && each.name === name && each.language === language,
  );
  return { [name + ending]: block?.source ?? "" };
}

const scriptOf = (html: string): string => html.replace(/^.*<script.*?>|<\/script>.*$/gs, "");

test(
  "the programs in TypeScript and JavaScript pass tsc --strict",
  async () => {
    const problems = await tscProblems({
      ...programsIn("ts", ".ts"),
      ...programsIn("js", ".mjs"),
      ...moduleIn("auction", "js", ".mjs"),
      ...programsIn("html", ".js", scriptOf),
      // Bun's test runner has Vitest's calls.
      "vitest.d.ts": 'declare module "vitest" { export * from "bun:test"; }',
      "control-1.mjs": `import { connect } from "hedgerow-client";
        const read = async (key) => (await connect("").getEntry(key)).value;`,
      "control-2.ts": `import { Hedgerow } from "hedgerow";
        const read = async (key) => (await Hedgerow.start({ stor: "" })).get(key);`,
    });
    expect(problems).toEqual([
      expect.stringMatching(/^control-1.* possibly 'undefined'/),
      expect.stringMatching(/^control-2.*'key' implicitly has an 'any' type/),
      expect.stringMatching(/^control-2.*'stor' does not exist/),
    ]);
  },
  TIMEOUT_MS,
);

test(
  "the programs in Python pass mypy --strict, and need annotations only if they have one",
  async () => {
    const problems = await mypyProblems({
      ...programsIn("python", ".py"),
      ...moduleIn("auction", "python", ".py"),
      ...moduleIn("orders", "python", ".py"),
      "control_1.py": 'import hedgerow\ndef read(key):\n  hedgerow.connect("").get(key).value\n',
      "control_2.py": "def one() -> None: ...\ndef other(key): ...\n",
    });
    expect(problems.toSorted()).toEqual([
      expect.stringMatching(/^control_1.*"None" .* no attribute "value"/),
      expect.stringMatching(/^control_2.*no-untyped-def/),
    ]);
  },
  TIMEOUT_MS,
);

test(
  "the programs in Go pass go vet",
  async () => {
    const problems = await vetProblems({
      // go vet reads a test only in a file with this ending, and any other program too.
      ...programsIn("go", "/program_test.go"),
      "control/program_test.go": `package main
        import ("fmt"; "hedgerow")
        func main() { fmt.Printf("%d", hedgerow.Held{}.Token) }`,
    });
    expect(problems).toEqual([expect.stringMatching(/^control.*format %d has arg .* string/)]);
  },
  TIMEOUT_MS,
);
