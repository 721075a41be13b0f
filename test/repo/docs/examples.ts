// The whole programs of a page are in the folder of examples/ with the page's name. The page shows excerpts of them.
import { existsSync, readFileSync } from "node:fs";
import { basename, extname, join } from "node:path";
import { blocksOf, type CodeBlock, ROOT } from "./manual.ts";

const LANGUAGES: Readonly<Record<string, string>> = {
  ".go": "go",
  ".html": "html",
  ".js": "js",
  ".mjs": "js",
  ".py": "python",
  ".ts": "ts",
};

/** Paths of all source files in examples/, from the repository's root. */
export const EXAMPLES: readonly string[] = [...new Bun.Glob("examples/**").scanSync(ROOT)]
  .filter((path) => extname(path) in LANGUAGES && !path.includes("/node_modules/"))
  .sort();

/** Returns "lost lock" for `lost_lock.py`, `test_lost_lock.py`, `lost-lock.test.mjs` and `lost-lock/main.go`. */
function programName(path: string): string {
  return path.replace(/^test_|[./].*/g, "").replace(/[-_]/g, " ");
}

/** Whether a block has a comment such as `<!-- examples/locks/exports.py -->` above it. */
export function isExcerpt({ name }: CodeBlock): boolean {
  return name?.startsWith("examples/") ?? false;
}

/** Whether an excerpt's file has its lines in the same order. Indentation may differ, and a line `...` stands for omitted lines. */
export function matchesItsFile({ name, source }: CodeBlock): boolean {
  const path = join(ROOT, name ?? "");
  if (!existsSync(path)) return false;
  const normalize = (text: string) => `\n${text}\n`.replace(/\s*\n\s*/g, "\n");
  const parts = source.split(/^\s*(?:\/\/ |# )?\.\.\.$/m).map(normalize);
  const pattern = parts.map((part) => `${RegExp.escape(part.slice(0, -1))}(?=\n)`).join(".*");
  return new RegExp(pattern, "s").test(normalize(readFileSync(path, "utf8")));
}

/** A page's programs in examples/, and its blocks that are no excerpts. */
export function programsOf(page: string): CodeBlock[] {
  const folder = `examples/${basename(page, ".md")}/`;
  // docs/internals/testing.md has the name of a guide.
  const paths = page.startsWith("docs/internals/")
    ? []
    : EXAMPLES.filter((path) => path.startsWith(folder));
  const examples = paths.map((path) => ({
    page,
    language: LANGUAGES[extname(path)] ?? "",
    name: programName(path.slice(folder.length)),
    source: readFileSync(join(ROOT, path), "utf8"),
  }));
  return [...examples, ...blocksOf(page).filter((block) => !isExcerpt(block))];
}
