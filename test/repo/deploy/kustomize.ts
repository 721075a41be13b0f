import { expect } from "bun:test";
import { cp } from "node:fs/promises";
import { join } from "node:path";

/** The output of `kubectl kustomize` for a folder. It parses YAML like Kubernetes, which differs from Bun. */
export async function kustomize(folder: string): Promise<string> {
  const child = Bun.spawn(["kubectl", "kustomize", folder], { stdout: "pipe", stderr: "pipe" });
  const [stdout, stderr, code] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  return stdout;
}

/** Copies the repository's `deploy` into a folder, with this kustomization in `deploy/ours`. Returns the path of `ours`. */
export async function writeKustomization(folder: string, text: string): Promise<string> {
  const deploy = join(folder, "deploy");
  await cp(join(import.meta.dir, "../../../deploy"), deploy, { recursive: true });
  await Bun.write(join(deploy, "ours/kustomization.yaml"), text);
  return join(deploy, "ours");
}
