import { expect } from "bun:test";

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
