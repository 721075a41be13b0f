import { cp, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { installPythonClient } from "../../kit/python.ts";
import { buildGoProgram } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);
const ROOT = here("../../..");

/** The command of each language's program. */
export async function prepareCallers(): Promise<Record<string, string[]>> {
  const folder = await temporaryFolder();
  await cp(here("calls.mjs"), join(folder, "calls.mjs"));
  await mkdir(join(folder, "node_modules"));
  await symlink(join(ROOT, "clients/node"), join(folder, "node_modules/hedgerow-client"));
  const sources = `PYTHONPATH=${join(ROOT, "clients/python/src")}`;
  return {
    Node: ["node", join(folder, "calls.mjs")],
    Python: ["env", sources, await installPythonClient(), here("calls.py")],
    Go: [await buildGoCaller()],
  };
}

export async function buildGoCaller(): Promise<string> {
  const folder = join(ROOT, "clients/go");
  return await buildGoProgram(here("calls.go"), { name: "current", folder });
}
