import { readFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dir, "../../..");

/** Paths of the manual's pages, from the repository's root. */
export const PAGES: readonly string[] = [
  "README.md",
  ...[...new Bun.Glob("docs/**/*.md").scanSync(ROOT)].sort(),
  "clients/go/README.md",
  "clients/node/README.md",
  "clients/python/README.md",
];

export interface CodeBlock {
  readonly page: string;
  /** The word after the opening fence, such as `python`. */
  readonly language: string;
  /** Text of the comment `<!-- name -->` above the block; null without a comment. */
  readonly name: string | null;
  readonly source: string;
}

const BLOCK = /(?:<!-- ([^\n]+?) -->\n\n)?^( *)```(\w*)\n(.*?)^\2```$/gms;

export function blocksOf(
  page: string,
  text: string = readFileSync(join(ROOT, page), "utf8"),
): CodeBlock[] {
  return [...text.matchAll(BLOCK)].map(([, name = null, , language = "", source = ""]) => ({
    page,
    language,
    name,
    source,
  }));
}
