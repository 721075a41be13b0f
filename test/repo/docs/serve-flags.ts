import { readFileSync } from "node:fs";
import { join } from "node:path";
import { blocksOf } from "./manual.ts";

/** The flags of the first `hedgerow serve` in a page's block, with the test's ports in place of the page's. */
export function serveFlags(page: string, name: string, ports: Record<number, number>): string[] {
  const source = blocksOf(page).find((block) => block.name === name)?.source ?? "";
  const line = /^hedgerow serve (.*)/m.exec(source.replaceAll("\\\n", ""))?.[1];
  if (line === undefined) throw new Error(`${page} starts no node in ${name}`);
  const own = line.replace(/:(300\d)\b/g, (_, port: string) => `:${ports[Number(port)]}`);
  return own.replaceAll("'", "").split(/\s+/);
}

/** The flags that a page names for nodes other than those of `hedgerow dev`. */
export function otherNodesFlags(page: string): string[] {
  const text = readFileSync(join(import.meta.dir, "../../..", page), "utf8");
  const flags = /Other nodes need `(.*?)`/.exec(text)?.[1];
  if (flags === undefined) throw new Error(`${page} names no flags for other nodes`);
  return flags.split(" ");
}
