import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

const ROOT = join(import.meta.dir, "../../..");
const PAGES = ["README.md", ...new Bun.Glob("{docs,src,examples}/**/*.md").scanSync(ROOT)];

/** The text without blocks of code. */
async function proseOf(path: string): Promise<string> {
  return (await Bun.file(path).text()).replace(/^```.*?^```$/gms, "");
}

/** GitHub's link name of a heading. */
function anchorOf(heading: string): string {
  const words = heading.toLowerCase().replace(/[^\p{L}\p{N}\s_-]/gu, "");
  return words.trim().replace(/\s/g, "-");
}

async function isThere(target: string): Promise<boolean> {
  const [path = "", anchor] = target.split("#");
  if (anchor === undefined) return existsSync(path);
  const headings = (await proseOf(path)).matchAll(/^#+ (.+)$/gm);
  return [...headings].some(([, heading = ""]) => anchorOf(heading) === anchor);
}

test("every link between pages leads to an existing file and heading", async () => {
  const broken: string[] = [];
  for (const page of PAGES) {
    const text = await proseOf(join(ROOT, page));
    for (const [, link = ""] of text.matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)) {
      const target = link.startsWith("#")
        ? join(ROOT, page) + link
        : join(ROOT, dirname(page), link);
      if (!(await isThere(target))) broken.push(`${page}: ${link}`);
    }
  }
  expect(broken).toEqual([]);
});
