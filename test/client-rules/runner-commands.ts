// The commands that start the runners, with today's clients or with those of a release.
import { cp, readdir } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import { installPythonClient } from "../kit/python.ts";
import { type Release, LAST_RELEASE } from "../kit/released.ts";

const ROOT = join(import.meta.dir, "../..");

export const CLIENTS = ["TypeScript", "Go", "Python with threads", "Python with asyncio"] as const;
export type ClientName = (typeof CLIENTS)[number];

/** The last release if `TEST_CLIENTS` names its commit; undefined for today's clients. */
export function chosenRelease(): Release | undefined {
  const { TEST_CLIENTS: name } = process.env;
  if (name && name !== LAST_RELEASE.name)
    throw new Error(`TEST_CLIENTS is ${name}: give the last release, ${LAST_RELEASE.name}`);
  return name ? LAST_RELEASE : undefined;
}

/** Returns the command of today's runner around the client of `release`, or today's. `folder` must be empty, and outlast the runner. */
export async function runnerCommand(
  client: ClientName,
  folder: string,
  release?: Release,
): Promise<string[]> {
  if (release !== undefined) await extractWithRunners(release, folder);
  const root = release === undefined ? ROOT : folder;
  const runners = join(root, "test/client-rules/runners");
  if (client === "TypeScript") return [process.execPath, join(runners, "runner.ts")];
  if (client === "Go") {
    const runner = join(folder, "runner");
    await $`go test -c -vet off -tags rules -o ${runner}`.cwd(join(root, "clients/go"));
    return [runner, "-test.run", "^TestRunnerOfClientRules$"];
  }
  const python = ["env", `PYTHONPATH=${root}/clients/python/src`, await installPythonClient()];
  return [...python, join(runners, "runner.py"), client.replace("Python with ", "")];
}

async function extractWithRunners(release: Release, folder: string): Promise<void> {
  await release.extract(folder, "clients/go", "clients/python/src");
  const goRunner = (await readdir(join(ROOT, "clients/go")))
    .filter((name) => name.startsWith("rules_"))
    .map((name) => `clients/go/${name}`);
  for (const path of ["test/client-rules", "test/kit/seeds.ts", ...goRunner])
    await cp(join(ROOT, path), join(folder, path), { recursive: true });
}
