// Reads the proxies' configurations from the manual, and changes them for a test.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { blocksOf, PAGES, ROOT } from "../repo/docs/manual.ts";

const PAGE = "docs/reference/protocol.md";
const TEXT = readFileSync(join(ROOT, PAGE), "utf8");
/** The lines of the manual's nodes. The first is the pattern for those of a test. */
const NODE_LINES = /^(.*)10\.0\.0\.1:9090(.*\n)(?:.*10\.0\.0\.\d:9090.*\n)+/m;

/** The flags that the manual gives the nodes behind a proxy. */
export const MANUAL_NODE_FLAGS = matchOf(TEXT, /--shutdown-delay \w+/)[0].split(" ");

function matchOf(text: string, pattern: RegExp): RegExpExecArray {
  const match = pattern.exec(text);
  if (match === null) throw new Error(`${PAGE} has no ${pattern}: correct the page, or this test`);
  return match;
}

/** A configuration as the manual prints it. A change that finds nothing to change throws. */
export class ManualConfiguration {
  text: string;

  constructor(language: "nginx" | "haproxy") {
    const blocks = PAGES.flatMap((page) => blocksOf(page));
    const [block, ...others] = blocks.filter((each) => each.language === language);
    if (block?.page !== PAGE || others.length > 0)
      throw new Error(`the manual must configure ${language} once, in ${PAGE}`);
    this.text = block.source;
  }

  /** Replaces each match. The pattern needs the flag `g` for more than the first. */
  replace(pattern: RegExp, replacement: string): this {
    matchOf(this.text, new RegExp(pattern));
    this.text = this.text.replace(pattern, replacement);
    return this;
  }

  /** Puts these listeners in the place of the manual's nodes. HAProxy's servers are named `http0` and so on. */
  withNodes(hosts: readonly string[]): this {
    const [, before = "", after = ""] = matchOf(this.text, NODE_LINES);
    const lineOf = (host: string, i: number) =>
      before.replace("server a ", `server http${i} `) + host + after;
    return this.replace(NODE_LINES, hosts.map(lineOf).join(""));
  }

  /** Removes each directive or parameter that begins with one of these words. */
  without(beginnings: readonly string[]): this {
    for (const words of beginnings)
      this.replace(new RegExp(`^ *${words}\\b.*\\n| ${words}=\\w+`, "gm"), "");
    return this;
  }
}
