import { join } from "node:path";

export const root = join(import.meta.dir, "..");

/** Runs a command in the repository's folder. Ends this process if the command fails. */
export function run(command: readonly string[]): void {
  const { exitCode } = Bun.spawnSync([...command], {
    cwd: root,
    env: process.env,
    stdio: ["ignore", "inherit", "inherit"],
  });
  if (exitCode !== 0) process.exit(exitCode ?? 1);
}

export function runBun(words: readonly string[]): void {
  run([process.execPath, ...words]);
}
