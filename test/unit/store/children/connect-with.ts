// Connects with each URL and its variables, as a node does. Prints the outcomes, as JSON.
import { messageOf } from "../../../../src/errors.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openStore } from "../../../../src/store/open.ts";
import { connectorOf, standaloneLane } from "../../../../src/store/postgres/open.ts";

export interface Attempt {
  readonly url: string;
  readonly variables: Readonly<Record<string, string>>;
}

export interface Outcome {
  /** "tls", "plain", or the error. */
  readonly result: string;
  readonly warnings: readonly string[];
}

const options = { lockTable: "locktable", logTable: "", runtime: systemRuntime() };

async function connect(url: string, warnings: string[]): Promise<string> {
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) };
  await (await openStore(url, { ...options, logger })).close();
  const lane = standaloneLane(connectorOf({ ...options, url }));
  const text = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
  const [row] = await lane.read("read", {}, text).finally(() => lane.close());
  return row?.ssl ? "tls" : "plain";
}

const outcomes: Outcome[] = [];
for (const { url, variables } of (await Bun.stdin.json()) as Attempt[]) {
  Object.assign(process.env, variables);
  const warnings: string[] = [];
  const result = await connect(url, warnings).catch(messageOf);
  outcomes.push({ result, warnings });
  for (const name of Object.keys(variables)) delete process.env[name];
}
console.log(JSON.stringify(outcomes));
