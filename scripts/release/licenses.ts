import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PINNED_BUN } from "../../src/launcher/pinned-bun.ts";
import { root } from "../bun.ts";
import type { ArchiveEntry } from "./archives.ts";

const PACKAGE_FOLDER = /^.*node_modules\/(@[^/]+\/)?[^/]+/;
const LICENSE_FILE = /^(licen[sc]e|notice|copying)/i;
const COPYRIGHT_HEADER = /^\/\/ Copyright.*\n(\/\/.*\n)*/m;
/** Bun's packages have no licence file. Its manual has the notice, with the libraries that Bun contains. */
const BUN_NOTICE = join(root, "node_modules/bun-types/docs/project/license.mdx");
/** Licences that Bun's notice and some packages only name. */
const LICENSE_TEXTS = join(import.meta.dir, "licenses");

/** Returns the licence files of a binary that was compiled from these source files. */
export function licensesOf(sources: readonly string[]): ArchiveEntry[] {
  const ofPackages = sources.filter((path) => PACKAGE_FOLDER.test(path)).sort();
  const byPackage = Map.groupBy(ofPackages, (path) => PACKAGE_FOLDER.exec(path)?.[0] ?? "");
  const sections = [
    section(`Bun ${PINNED_BUN.version}`, read(BUN_NOTICE)),
    ...byPackage.entries().map(([folder, paths]) => packageSection(folder, paths)),
    ...readdirSync(LICENSE_TEXTS)
      .sort()
      .map((name) => section(name, read(LICENSE_TEXTS, name))),
  ];
  return [
    { path: "LICENSE", data: Buffer.from(read(root, "LICENSE")) },
    { path: "THIRD-PARTY-LICENSES", data: Buffer.from(sections.join("\n")) },
  ];
}

function packageSection(folder: string, sources: readonly string[]): string {
  const { name, version, license } = JSON.parse(read(folder, "package.json"));
  const files = readdirSync(folder).filter((file) => LICENSE_FILE.test(file));
  if (files.length === 0 && license === undefined)
    throw new Error(`${name} has no licence: remove the dependency`);
  const texts = files.sort().map((file) => read(folder, file));
  const text = (texts.length > 0 ? texts : copyrightHeaders(sources)).join("\n");
  return section(`${name} ${version} (${license ?? "see below"})`, text);
}

/** Returns the distinct copyright comments at the top of source files. */
function copyrightHeaders(sources: readonly string[]): string[] {
  return [...new Set(sources.flatMap((path) => COPYRIGHT_HEADER.exec(read(path))?.[0] ?? []))];
}

function section(title: string, text: string): string {
  const rule = "=".repeat(80);
  return `${rule}\n${title}\n${rule}\n\n${text.trimEnd()}\n`;
}

function read(...path: string[]): string {
  return readFileSync(join(...path), "utf8");
}
