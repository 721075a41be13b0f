import { join } from "node:path";
import { version } from "../../package.json";
import { type ArchiveEntry, zip } from "./archives.ts";
import type { Target } from "./targets.ts";

const STEM = `hedgerow_bin-${version}`;
const INFO = `${STEM}.dist-info`;

/**
 * Writes the wheel of the distribution `hedgerow-bin`, and returns its path. pip installs the binary itself as the command, so no
 * Python starts before it.
 */
export async function writeCommandWheel(
  folder: string,
  { wheelTags }: Target,
  binary: ArchiveEntry["data"],
  licenses: readonly ArchiveEntry[],
): Promise<string> {
  const entries: ArchiveEntry[] = [
    { path: `${STEM}.data/scripts/hedgerow`, data: binary, isProgram: true },
    ...licenses.map(({ path, data }) => ({ path: `${INFO}/licenses/${path}`, data })),
    infoFile("METADATA", [
      "Metadata-Version: 2.4",
      "Name: hedgerow-bin",
      `Version: ${version}`,
      "Summary: The command hedgerow: runs the nodes of a Hedgerow cluster, and operates them",
      ...licenses.map(({ path }) => `License-File: ${path}`),
    ]),
    infoFile("WHEEL", [
      "Wheel-Version: 1.0",
      "Generator: hedgerow",
      "Root-Is-Purelib: false",
      ...wheelTags.map((tag) => `Tag: py3-none-${tag}`),
    ]),
  ];
  const record = infoFile("RECORD", [...entries.map(recordLine), `${INFO}/RECORD,,`]);
  const path = join(folder, `${STEM}-py3-none-${wheelTags.join(".")}.whl`);
  await Bun.write(path, zip([...entries, record]));
  return path;
}

function infoFile(name: string, lines: readonly string[]): ArchiveEntry {
  return { path: `${INFO}/${name}`, data: Buffer.from(`${lines.join("\n")}\n`) };
}

function recordLine({ path, data }: ArchiveEntry): string {
  return `${path},sha256=${Bun.SHA256.hash(data, "base64url")},${data.length}`;
}
