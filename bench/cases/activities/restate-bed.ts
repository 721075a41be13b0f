import { join } from "node:path";
import { freePort } from "../../../test/kit/ports.ts";
import { processorTimeUs } from "../../harness/processes.ts";
import { postJson } from "../actors/counter-bed.ts";
import { startRestateServer } from "../actors/restate-server.ts";
import { type ActivityBed, ActivityService } from "./activity-bed.ts";

const UNFINISHED = JSON.stringify({
  query: "SELECT count(*) AS count FROM sys_invocation_status WHERE status <> 'completed'",
});

/** One server of Restate, and one service. The callers send one-way messages. */
export async function startRestate(): Promise<ActivityBed> {
  await using stack = new AsyncDisposableStack();
  const server = await startRestateServer(stack);
  const port = freePort();
  const service = stack.use(
    await ActivityService.start(["node", join(server.programs, "activity.mjs"), `${port}`]),
  );
  await server.register(port, () => postJson(`${server.ingressUrl}/Work/ping/send`, "{}"));
  const running = stack.move();
  return {
    service,
    start: (_, input) => postJson(`${server.ingressUrl}/Work/run/send`, `"${input}"`),
    async countUnfinished() {
      const { rows } = await postJson<{ rows: [{ count: number }] }>(
        `${server.adminUrl}/query`,
        UNFINISHED,
        { accept: "application/json" },
      );
      return rows[0].count;
    },
    processorTimes: async () => ({
      serversUs: await processorTimeUs(server.process),
      servicesUs: await processorTimeUs(service.process),
      postgresUs: 0,
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
