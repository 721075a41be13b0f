import { join } from "node:path";
import { repository, track } from "./processes.ts";

/** The product's binary. Built again if its sources have changed. */
export async function hedgerowBinary(): Promise<string> {
  await succeed([process.execPath, "scripts/build.ts", "--if-stale"]);
  return join(repository, "dist/hedgerow");
}

/** The same binary without the clients of PostgreSQL and Spanner. */
export async function binaryWithSqliteAlone(): Promise<string> {
  await succeed([process.execPath, "scripts/build.ts", "--sqlite-alone", "--if-stale"]);
  return join(repository, "dist/hedgerow-sqlite-alone");
}

/** Compiles a benchmark's file into a binary in `folder`. */
export async function compiled(file: string, folder: string): Promise<string> {
  const outfile = join(folder, "bare");
  await succeed([process.execPath, "build", "--compile", "--minify", file, "--outfile", outfile]);
  return outfile;
}

async function succeed(command: readonly string[]): Promise<void> {
  const child = Bun.spawn([...command], { cwd: repository, stdout: "ignore", stderr: "inherit" });
  track(child);
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed`);
}

/** Arguments of a node on this machine. All other options have their defaults. */
export function serveArguments(node: {
  /** URL of the database. */
  readonly store: string;
  readonly peerPort: number;
  readonly httpPort: number;
}): string[] {
  const { store, peerPort, httpPort } = node;
  return [
    ["serve", "--store", store],
    ["--peer-addr", `127.0.0.1:${peerPort}`, "--http-addr", `127.0.0.1:${httpPort}`],
    ["--log-level", "error"],
  ].flat();
}
