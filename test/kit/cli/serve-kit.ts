import { atEnd } from "../at-end.ts";
import { Process } from "./process-kit.ts";
import { freePort, freePortRange } from "../ports.ts";
import { until } from "../wait.ts";

/** Listeners at free ports. */
export const ANY_PORTS = ["--peer-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"];

/** For a test that waits for a lease to expire. Such a test must allow for a leader that loses its lease. */
export const SHORT_LEASE = ["--lease", "2s"];

/** Lets a test send messages to nodes without a service. A variable, since the last release refuses unknown flags. */
export const DEMO_REPLIES = { HEDGEROW_DEMO_REPLIES: "true" };

/** A process that is killed when the test ends. */
export function startProcess(...given: ConstructorParameters<typeof Process>): Process {
  const process = new Process(...given);
  atEnd(() => {
    process.child.kill("SIGKILL");
    return process.ended();
  });
  return process;
}

export interface ServedNode {
  readonly process: Process;
  /** URL of the HTTP listener. */
  readonly url: string;
  /** Address of the peer listener. */
  readonly peer: string;
}

/** Starts `hedgerow serve` at free ports with a lease that outlasts a stall, and waits until the node is ready. */
export async function serve(
  folder: string,
  flags: readonly string[] = [],
  program?: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<ServedNode> {
  // A release may choose a port for port 0 long before it listens, and any connection may take it meanwhile.
  const peerAddress = ["--peer-addr", `127.0.0.1:${freePort()}`];
  const argv = ["serve", ...ANY_PORTS, ...peerAddress, "--lease", "60s", ...flags];
  const process = startProcess(argv, folder, { ...DEMO_REPLIES, ...env }, program);
  const [, url = "", peer = ""] = await process.waitForOutput(
    /serving.*?(https?:[^\s"]+).*?peer\W+([^\s"]+)/,
  );
  if (flags.includes("--passive")) return { process, url, peer }; // not ready before another node leads
  const tls = { rejectUnauthorized: false };
  await until("the node is ready", async () => (await fetch(`${url}/readyz`, { tls })).ok);
  return { process, url, peer };
}

/** Starts `hedgerow dev` at free ports, and waits until the first node is ready. Returns the URLs of its three nodes. */
export async function startDev(
  folder: string,
  program: readonly string[],
  flags: readonly string[] = [],
): Promise<[string, string, string]> {
  const port = freePortRange(6);
  const url = (node: number) => `http://127.0.0.1:${port + node}`;
  startProcess(
    ["dev", "--http-port", `${port}`, "--peer-port", `${port + 3}`, ...flags],
    folder,
    {},
    program,
  );
  const isReady = () =>
    fetch(`${url(0)}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  await until("dev is ready", isReady);
  return [url(0), url(1), url(2)];
}
