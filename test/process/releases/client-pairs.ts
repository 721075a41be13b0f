// The tests of a release's clients are that release's programs. They run with only the client, or only the nodes, replaced by today's.
import { describe } from "bun:test";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { LAST_RELEASE, type Release } from "../../kit/released.ts";

export const TIMEOUT_MS = 480_000;

const ROOT = join(import.meta.dir, "../../..");
const PAIRS = [
  [LAST_RELEASE.name, "released", "current", LAST_RELEASE],
  [LAST_RELEASE.name, "current", "released", LAST_RELEASE],
] as const;

interface ClientPair {
  readonly release: Release;
  /** Returns the release's folder, the folder with the client, and a script that starts the nodes' program. */
  prepare(...paths: string[]): Promise<{ released: string; clientRoot: string; binary: string }>;
}

/** Lets `declareTests` declare its tests for each pair of a client and nodes. */
export function describeClientPairs(declareTests: (pair: ClientPair) => void): void {
  describe.each([...PAIRS])(
    "%s: with the %s client at %s nodes, its own tests pass",
    (_, client, nodes, release) => {
      async function prepare(...paths: string[]) {
        const released = await temporaryFolder();
        await release.extract(released, ...paths);
        const roots = { released, current: ROOT };
        const binary = join(released, "dist/hedgerow");
        const command = nodes === "released" ? [await release.binary()] : PROGRAM;
        const program = command.map((word) => `"${word}"`).join(" ");
        await mkdir(join(released, "dist"));
        // The variable is a step of "Upgrading".
        const script = `#!/bin/sh\nHEDGEROW_DEMO_REPLIES=true exec ${program} "$@"\n`;
        await writeFile(binary, script, { mode: 0o755 });
        return { released, clientRoot: roots[client], binary };
      }

      declareTests({ release, prepare });
    },
  );
}
