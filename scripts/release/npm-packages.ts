import { join } from "node:path";
import { root, runBun } from "../bun.ts";

/** Writes the files of the full package and of `hedgerow-client`, and prints their paths. */
export function writeNpmPackages(folder: string): void {
  for (const source of [root, join(root, "clients/node")])
    runBun(["pm", "pack", "--quiet", "--destination", folder, "--cwd", source]);
}
