import { join } from "node:path";
import { freePort } from "../../../test/kit/ports.ts";
import {
  accepts,
  killProcess,
  processorTimeUs,
  repository,
  startProgram,
} from "../../harness/processes.ts";
import { type CounterBed, postJson } from "./counter-bed.ts";
import { buildNodeCallers, startCallers } from "./counter-programs.ts";
import { startRestateServer } from "./restate-server.ts";

/** One server of Restate, and one service. */
export async function startRestate(): Promise<CounterBed> {
  await using stack = new AsyncDisposableStack();
  const server = await startRestateServer(stack);
  const port = freePort();
  const command = ["node", join(server.programs, "counter.mjs"), `${port}`];
  const service = await startProgram(command, { ready: () => accepts(port) });
  stack.defer(() => killProcess(service));

  await server.register(port, () => postJson(`${server.ingressUrl}/Counter/first/add`, "{}"));
  const callers = await startCallers(stack, await buildNodeCallers(repository), "restate", [
    server.ingressUrl,
  ]);
  const running = stack.move();
  return {
    callers,
    processorTimes: async () => ({
      serversUs: await processorTimeUs(server.process),
      servicesUs: await processorTimeUs(service),
      postgresUs: 0,
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
