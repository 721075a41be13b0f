import { expect, test } from "bun:test";
import { join } from "node:path";
import { EXAMPLES, isExcerpt, matchesItsFile } from "./examples.ts";
import { blocksOf, PAGES, ROOT } from "./manual.ts";

test("each excerpt in the manual has the lines of its example", () => {
  const excerpts = PAGES.flatMap((page) => blocksOf(page)).filter(isExcerpt);
  expect(excerpts).not.toBeEmpty();
  expect(excerpts.filter((excerpt) => !matchesItsFile(excerpt))).toEqual([]);
});

test("control: an excerpt with a changed, moved or silently omitted line is found", () => {
  const [first, last] = ["import sys", 'print("exporting", permit.owner)'];
  const matches = (...lines: string[]) =>
    matchesItsFile({
      page: "",
      language: "python",
      name: "examples/locks/exports.py",
      source: lines.join("\n"),
    });
  expect(matches(first, "...", last)).toBe(true);
  expect([matches("import sy"), matches(last, "...", first), matches(first, last)]).toEqual([
    false,
    false,
    false,
  ]);
});

test("the index of examples/ links each example, or its folder", async () => {
  const index = await Bun.file(join(ROOT, "examples/README.md")).text();
  const linked = Array.from(index.matchAll(/\]\((\w[^)]*)\)/g), ([, link]) => `examples/${link}`);
  expect(EXAMPLES.filter((path) => !linked.some((link) => path.startsWith(link)))).toEqual([]);
});
