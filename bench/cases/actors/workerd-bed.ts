import { join } from "node:path";
import { freePort } from "../../../test/kit/ports.ts";
import { installNpmPeer } from "../../harness/npm-peer.ts";
import {
  accepts,
  killProcess,
  processorTimeUs,
  removeFolder,
  repository,
  scratchFolder,
  startProgram,
} from "../../harness/processes.ts";
import type { CounterBed } from "./counter-bed.ts";
import { buildNodeCallers, startCallers } from "./counter-programs.ts";

/** The package with only the binary. */
const SERVER = `@cloudflare/workerd-${process.platform}-${process.arch === "x64" ? "64" : process.arch}`;

/** One process of workerd, which runs the counters itself. Each has a SQLite file that syncs its commits. */
export async function startWorkerd(): Promise<CounterBed> {
  const programs = await installNpmPeer("workerd", [`${SERVER}@1.20270101.1`]);
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await scratchFolder(), removeFolder);
  const port = freePort();
  const command = [
    [
      join(programs, "node_modules", SERVER, "bin/workerd"),
      "serve",
      join(programs, "counter.capnp"),
    ],
    ["--socket-addr", `http=127.0.0.1:${port}`, "--directory-path", `disk=${folder}`],
  ].flat();
  const server = stack.adopt(
    await startProgram(command, { ready: () => accepts(port) }),
    killProcess,
  );
  const url = `http://127.0.0.1:${port}`;
  const callers = await startCallers(stack, await buildNodeCallers(repository), "workerd", [url]);
  const running = stack.move();
  return {
    callers,
    processorTimes: async () => ({
      serversUs: await processorTimeUs(server),
      servicesUs: 0,
      postgresUs: 0,
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
