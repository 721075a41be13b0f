import { type Ran, cli } from "../cli/cli-kit.ts";

const VARIABLE = "SPANNER_EMULATOR_HOST";

/** Runs a function with this SPANNER_EMULATOR_HOST. */
export async function withHost<T>(host: string, run: () => Promise<T>): Promise<T> {
  const before = process.env[VARIABLE];
  process.env[VARIABLE] = host;
  try {
    return await run();
  } finally {
    if (before === undefined) delete process.env[VARIABLE];
    else process.env[VARIABLE] = before;
  }
}

/** Runs a command of the program in this process, on this emulator. */
export function cliOn(host: string, ...argv: string[]): Promise<Ran> {
  return withHost(host, () => cli(argv));
}
