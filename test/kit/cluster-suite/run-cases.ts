import type { ConnectedClient, connect } from "../../../src/client/index.ts";
import { aborted } from "./assertions.ts";

const CASE_MS = 100_000;

const quiet = () => {};
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

/** What each case gets besides its targets. */
export interface CaseTools {
  /** Returns a silent client that is closed after the case. */
  readonly connect: typeof connect;
  /** A name that no other case uses. */
  readonly name: string;
}

/** Runs a case, and closes its clients. */
export async function runCase(
  connectTo: typeof connect,
  check: (tools: CaseTools) => Promise<void>,
) {
  const clients: ConnectedClient[] = [];
  const opening: typeof connect = (addresses, options) => {
    const client = connectTo(addresses, { logger, ...options });
    clients.push(client);
    return client;
  };
  try {
    await check({
      connect: opening,
      name: `${crypto.getRandomValues(new BigUint64Array(1))[0]?.toString(36)}.`,
    });
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** Runs cases, `atOnce` at a time. Returns "ok" or the error by the title of each case. */
export async function runCases<World>(
  connectTo: typeof connect,
  cases: Record<string, (world: World) => Promise<void>>,
  worldOf: (tools: CaseTools) => World,
  atOnce: number,
): Promise<Record<string, string>> {
  const results: Record<string, string> = {};
  const left = Object.entries(cases).values();
  const work = async () => {
    for (const [title, check] of left) {
      const late = aborted(AbortSignal.timeout(CASE_MS)).then(() => "not done in time");
      const done = runCase(connectTo, (tools) => check(worldOf(tools))).then(
        () => "ok",
        (error: Error) => error.stack ?? `${error}`,
      );
      results[title] = await Promise.race([done, late]);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return results;
}

/** The world of the interface's cases, with clients of these nodes. */
export function clientsOf(urls: readonly string[], { connect, name }: CaseTools) {
  return { a: connect(urls), b: connect(urls.toReversed()), open: async () => connect(urls), name };
}

/** The results if all cases pass. */
export function allOk(cases: object): Record<string, string> {
  return Object.fromEntries(Object.keys(cases).map((title) => [title, "ok"]));
}
