import { existsSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { cachePath, checkTakesProgram, withStaging } from "./cache.ts";
import { downloadBun } from "./download-bun.ts";
import { withFetchLock } from "./fetch-lock.ts";
import { type BunPlatform, PINNED_BUN } from "./pinned-bun.ts";

/** Returns the path of the pinned Bun in the user's cache. The file exists only when it is complete and verified. */
export function cachedBunPath(platform: BunPlatform): string {
  return cachePath(`bun-${PINNED_BUN.version}-${platform}`, "bun");
}

/** Returns the path of the pinned Bun. Fetches it unless the cache has it, and says so on stderr. */
export async function fetchBun(platform: BunPlatform): Promise<string> {
  const path = cachedBunPath(platform);
  if (existsSync(path)) return path;
  checkTakesProgram(path);
  const folder = dirname(path);
  console.error(`hedgerow: fetching Bun ${PINNED_BUN.version} with npm, once, into ${folder}`);
  await withFetchLock(join(folder, "lock"), () => {
    if (!existsSync(path)) install(platform, path);
  });
  return path;
}

function install(platform: BunPlatform, path: string): void {
  withStaging(path, (staging) => {
    const staged = join(staging, "bun");
    writeFileSync(staged, downloadBun(platform, staging), { mode: 0o755, flush: true });
    renameSync(staged, path);
  });
}
