// Runs when Node starts the package's command, as Yarn 2 and later do. Runs the command with a shell, which finds Bun.
import { spawn } from "node:child_process";
import { constants } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { NOT_FOUND } from "./exit-code.ts";
import { unpackedPackage } from "./unpack-pnp.ts";

const SIGNALS = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2"] as const;

function fail({ message }: Error): void {
  console.error(`hedgerow: ${message}`);
  process.exitCode = NOT_FOUND;
}

/** Node 20 cannot replace its process. So this one stays, and passes on signals and the exit code. */
function runCommand(packageFolder: string): void {
  const command = join(packageFolder, "lib/hedgerow.js");
  const child = spawn("/bin/sh", [command, ...process.argv.slice(2)], { stdio: "inherit" });
  for (const name of SIGNALS) process.on(name, () => child.kill(name));
  child.on("error", ({ message }) => fail(new Error(`${message}: use Linux or macOS`)));
  child.on("exit", (code, signal) => {
    process.exitCode = signal === null ? (code ?? 1) : 128 + constants.signals[signal];
  });
}

try {
  // This file's bundle is in the package's folder lib.
  runCommand(unpackedPackage(fileURLToPath(new URL("../", import.meta.url))));
} catch (error) {
  fail(error as Error);
}
