// The programs for frameworks pass their language's checker, with the frameworks' own types. Each run has a wrong program as control.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { mypyProblems, type Programs, tscProblems } from "../checkers.ts";
import { programsOf } from "../examples.ts";
import { installPackages } from "./install-packages.ts";
import { pathOf } from "./project.ts";

/** A test may install the packages. */
const TIMEOUT_MS = 420_000;
const BLOCKS = programsOf("docs/guide/frameworks.md").filter(({ language }) => language !== "sh");
const IN_PYTHON = ["fastapi", "django", "celery"];
const IN_JAVASCRIPT = [
  { framework: "express", set: "express", module: "express" },
  { framework: "next", set: "next", module: "react" },
] as const;

function filesOf(...frameworks: string[]): Programs {
  const blocks = BLOCKS.filter(({ name }) => frameworks.includes(`${name}`));
  return Object.fromEntries(blocks.map((block) => [pathOf(block), block.source]));
}

test("each program of the page is checked below", () => {
  const all = filesOf(...IN_PYTHON, ...IN_JAVASCRIPT.map(({ framework }) => framework));
  expect(Object.keys(all)).toHaveLength(BLOCKS.length);
});

test(
  "the programs for FastAPI, Django and Celery pass mypy --strict",
  async () => {
    const control =
      "import celery, django.db, fastapi\nfastapi.Gone\ndjango.db.gone\ncelery.Gone\n";
    const programs = { ...filesOf(...IN_PYTHON), "control.py": control };
    const packages = join(await installPackages("python"), "packages");
    expect(await mypyProblems(programs, packages)).toEqual(
      Array(3).fill(expect.stringMatching(/^control.py.* has no attribute "gone"/i)),
    );
  },
  TIMEOUT_MS,
);

test.each([...IN_JAVASCRIPT])(
  "the programs for $framework pass tsc --strict",
  async ({ framework, set, module }) => {
    const control = `import framework from "${module}"; framework.gone();`;
    const programs = { ...filesOf(framework), "control.mjs": control };
    expect(await tscProblems(programs, await installPackages(set))).toEqual([
      expect.stringMatching(/^control.mjs.*'gone' does not exist/),
    ]);
  },
  TIMEOUT_MS,
);
