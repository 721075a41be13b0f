// Runs when Node starts the package's command, as Yarn 2 and later do. Replaces Node by a shell, which finds Bun.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { NOT_FOUND } from "./exit-code.ts";
import { unpackedPackage } from "./unpack-pnp.ts";

try {
  if (process.execve === undefined) throw new Error("use Node 26 or later, on Linux or macOS");
  // This file's bundle is in the package's folder lib.
  const packageFolder = unpackedPackage(fileURLToPath(new URL("../", import.meta.url)));
  const command = join(packageFolder, "lib/hedgerow.js");
  process.execve("/bin/sh", ["/bin/sh", command, ...process.argv.slice(2)], process.env);
} catch (error) {
  console.error(`hedgerow: ${(error as Error).message}`);
  process.exitCode = NOT_FOUND;
}
