import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, parse } from "node:path";
import { PINNED_BUN } from "../../src/launcher/pinned-bun.ts";
import { root } from "../bun.ts";
import type { ArchiveEntry } from "./archives.ts";

const PACKAGE_FOLDER = /^.*node_modules\/(@[^/]+\/)?[^/]+/;
const LICENSE_FILE = /^(licen[sc]e|notice|copying)/i;
const COPYRIGHT_HEADER = /^\/\/ Copyright.*\n(\/\/.*\n)*/m;
/** licenses/README.md says where these files come from. */
const FOLDER = join(import.meta.dir, "licenses");
/** Bun's packages have no licence file. This page of its manual names the libraries that Bun contains. */
export const BUN_NOTICE = join(FOLDER, "Bun.txt");
/** A row of that page's tables, with a library's name and address. */
const LIBRARY_ROW = /^\|[^|[]*\[`?([^\]`]+)`?\]\(([^)]+)\)/gm;
/** The notices of these libraries, each in a file with the library's name. */
const BUN_LIBRARIES = join(FOLDER, "bun-libraries");
/** Licences that Bun's page and some packages only name. */
const LICENSE_TEXTS = join(FOLDER, "texts");
/** Parts of Bun that its page names outside the tables. */
const OTHER_PARTS = [
  ["Bun", "https://github.com/oven-sh/bun"],
  ["JavaScriptCore and WebKit", "https://github.com/oven-sh/webkit"],
  ["Lightning CSS", "https://github.com/parcel-bundler/lightningcss"],
  ["Servo", "https://github.com/servo/servo"],
] as const;

const INTRODUCTION = `The program hedgerow contains the runtime Bun, and packages from npm. This file has their notices.

Bun contains code under the LGPL: JavaScriptCore, WebKit and tinycc. To change that code, build Bun as its section below says.
Then run scripts/build.ts of Hedgerow's source with that Bun.

The notices of these parts of Bun are not in this file. They are in the sources at these addresses:
`;

/** Returns the licence files of a binary that was compiled from these source files. */
export function licensesOf(sources: readonly string[]): ArchiveEntry[] {
  const ofPackages = sources.filter((path) => PACKAGE_FOLDER.test(path)).sort();
  const byPackage = Map.groupBy(ofPackages, (path) => PACKAGE_FOLDER.exec(path)?.[0] ?? "");
  const sections = [
    section("Contents", [INTRODUCTION, ...missingNotices()].join("\n")),
    section(`Bun ${PINNED_BUN.version}`, read(BUN_NOTICE)),
    ...fileSections(BUN_LIBRARIES, (name) => `${parse(name).name}, in Bun`),
    ...byPackage.entries().map(([folder, paths]) => packageSection(folder, paths)),
    ...fileSections(LICENSE_TEXTS, (name) => name),
  ];
  return [
    { path: "LICENSE", data: Buffer.from(read(root, "LICENSE")) },
    { path: "THIRD-PARTY-LICENSES", data: Buffer.from(sections.join("\n")) },
  ];
}

/** Returns a line with the name and address of each part of Bun that has no file here. */
function missingNotices(): string[] {
  const libraries = read(BUN_NOTICE)
    .matchAll(LIBRARY_ROW)
    .map(([, name, address]) => [name, address]);
  return [...OTHER_PARTS, ...libraries]
    .filter(([name]) => !existsSync(join(BUN_LIBRARIES, `${name}.txt`)))
    .map(([name, address]) => `- ${name}: ${address}`);
}

function fileSections(folder: string, titleOf: (name: string) => string): string[] {
  return readdirSync(folder)
    .sort()
    .map((name) => section(titleOf(name), read(folder, name)));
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
