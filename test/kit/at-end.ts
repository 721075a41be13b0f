import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const opened: (() => unknown)[] = [];

/** Registers a function that is called when the test is over. The last registered function is called first. */
export function atEnd(close: () => unknown): void {
  opened.push(close);
}

export async function closeAll(): Promise<void> {
  for (const close of opened.splice(0).reverse()) await close();
}

/** Makes an empty folder, which is removed when the test is over. */
export async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-test-"));
  atEnd(() => rm(folder, { recursive: true, force: true }));
  return folder;
}
