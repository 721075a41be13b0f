// The commands of the spill store against real nodes. Imports nothing of src.
import { expect } from "bun:test";
import { createHash } from "node:crypto";
import { readdirSync, readlinkSync } from "node:fs";
import { BINARY, type Node } from "./processes.ts";

/** Lines of one write to stdin, and bytes of each. */
const BLOCK_LINES = 1_000;
const LINE_BYTES = 1_000;

export interface Poured {
  readonly code: number;
  readonly lines: number;
  readonly sha256: string;
  readonly stderr: string;
  /** Records by tier. */
  readonly tiers: Readonly<Record<string, number>>;
}

/** Runs `spill write` with lines of 1,000 bytes, each with its number. Stops when the command ends. */
export async function pour(
  node: Node,
  name: string,
  bytes: number,
  flags: readonly string[] = [],
): Promise<Poured> {
  const child = Bun.spawn(
    [BINARY, "spill", "write", name, "--server", node.url, "--json", ...flags],
    { stdin: "pipe", stdout: "pipe", stderr: "pipe" },
  );
  const outputs = Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  const hash = createHash("sha256");
  const filling = "spill-over store ".repeat(60).slice(0, LINE_BYTES - 12);
  let lines = 0;
  while (lines * LINE_BYTES < bytes && child.exitCode === null) {
    const block = Array.from({ length: BLOCK_LINES }, () => {
      return `${String(lines++).padStart(10, "0")} ${filling}\n`;
    });
    const text = Buffer.from(block.join(""));
    hash.update(text);
    await Promise.race([writeAll(child.stdin, text), child.exited]);
  }
  await writeAll(child.stdin);
  const code = await child.exited;
  const [stdout, stderr] = await outputs;
  const { tiers = {} } = code === 0 ? JSON.parse(stdout) : {};
  const records = Object.entries<{ records: number }>(tiers).map(([tier, each]) => {
    return [tier, each.records] as const;
  });
  return { code, lines, sha256: hash.digest("hex"), stderr, tiers: Object.fromEntries(records) };
}

/** Writes the bytes, or closes stdin without bytes. */
async function writeAll(stdin: Bun.FileSink, bytes?: Uint8Array): Promise<void> {
  try {
    if (bytes === undefined) await stdin.end();
    else await Promise.all([stdin.write(bytes), stdin.flush()]);
  } catch {
    // The command has ended, as its exit code tells.
  }
}

export interface ReadBack {
  readonly code: number;
  readonly lines: number;
  /** Number of the first line out of order; -1 if there is none. */
  readonly brokenAt: number;
  readonly sha256: string;
  readonly stderr: string;
}

/** Runs `spill read`, and calls `look` after each chunk of output. */
export async function readBack(
  node: Node,
  name: string,
  from = 0,
  look: () => void = () => {},
): Promise<ReadBack> {
  const child = Bun.spawn(
    [BINARY, "spill", "read", name, "--from", String(from), "--server", node.url],
    { stdin: "ignore", stdout: "pipe", stderr: "pipe" },
  );
  const said = new Response(child.stderr).text();
  const hash = createHash("sha256");
  let lines = 0;
  let brokenAt = -1;
  let rest = Buffer.alloc(0);
  for await (const chunk of child.stdout) {
    hash.update(chunk);
    const text = Buffer.concat([rest, chunk]);
    let start = 0;
    for (let end = text.indexOf(10); end !== -1; end = text.indexOf(10, start)) {
      const next = from + lines++;
      if (brokenAt < 0 && Number(text.toString("latin1", start, start + 10)) !== next)
        brokenAt = next;
      start = end + 1;
    }
    rest = text.subarray(start);
    look();
  }
  const code = await child.exited;
  return { code, lines, brokenAt, sha256: hash.digest("hex"), stderr: await said };
}

/** Reads the whole store, and continues after each lost range. Expects no other gap. */
export async function readAround(node: Node, name: string, look?: () => void) {
  const counts = { read: 0, lost: 0 };
  for (let from = 0; ;) {
    const part = await readBack(node, name, from, look);
    expect(part.brokenAt).toBe(-1);
    counts.read += part.lines;
    if (part.code === 0) return counts;
    const [, first, last] = /records (\d+) to (\d+) are (?:lost|out of)/.exec(part.stderr) ?? [];
    expect(Number(first)).toBe(from + part.lines);
    counts.lost += Number(last) - Number(first) + 1;
    from = Number(last) + 1;
  }
}

/** Number of unnamed files in the folder that the node has open: these keep spilled segments. */
export function scratchFiles({ pid }: Node, folder: string): number {
  const isScratch = (fd: string) => {
    try {
      const target = readlinkSync(`/proc/${pid}/fd/${fd}`);
      return target.startsWith(folder) && target.endsWith(" (deleted)");
    } catch {
      return false; // closed meanwhile
    }
  };
  return readdirSync(`/proc/${pid}/fd`).filter(isScratch).length;
}
