import { join } from "node:path";
import { SQL } from "bun";
import { installNpmPeer } from "../../harness/npm-peer.ts";
import { contenderPath, processorTimeUs, treeProcessorTimeUs } from "../../harness/processes.ts";
import { installPythonPeer } from "../../harness/python-peer.ts";
import { startPostgres } from "../postgres/server.ts";
import { type ActivityBed, ActivityService, countCommits } from "./activity-bed.ts";

/** With the default of 1,000 ms a start waits half a second. The CPU time for a workflow is the same with both. */
const POLLING_MS = 10;
/** The size of the worker's pool, and of the callers'. Pools of 20 and 40 are no faster on two cores. */
const CONNECTIONS = 10;

const INSTALLERS = {
  async node(): Promise<string[]> {
    return ["node", join(await installNpmPeer("dbos", ["@dbos-inc/dbos-sdk@5.3.0"]), "worker.mjs")];
  },
  async python(): Promise<string[]> {
    const python = await installPythonPeer("dbos-python", ["dbos==3.9.0"]);
    return [python, contenderPath("dbos/worker.py")];
  },
};

/** One worker of DBOS on its own PostgreSQL. The callers use DBOS's SQL function, which spares them its client. */
export async function startDbos(language: keyof typeof INSTALLERS): Promise<ActivityBed> {
  const program = await INSTALLERS[language]();
  await using stack = new AsyncDisposableStack();
  const postgres = stack.use(await startPostgres());
  const url = postgres.url.replace(/^postgres:/, "postgresql:");
  const service = stack.use(
    await ActivityService.start([...program, url, `${POLLING_MS}`, `${CONNECTIONS}`]),
  );
  const pool = new SQL(postgres.url, { max: CONNECTIONS, tls: false });
  stack.defer(() => pool.close({ timeout: 0 }));
  const running = stack.move();
  return {
    service,
    start: (_, input) =>
      pool`SELECT dbos.enqueue_workflow('work', 'work', ARRAY[to_json(${input}::text)])`,
    async countUnfinished() {
      const [{ count }] =
        await pool`SELECT count(*) FROM dbos.workflow_status WHERE status <> 'SUCCESS'`;
      return Number(count);
    },
    processorTimes: async () => ({
      serversUs: 0,
      servicesUs: await processorTimeUs(service.process),
      postgresUs: await treeProcessorTimeUs(postgres.pid),
    }),
    countCommits: () => countCommits(pool),
    setIdle: (isIdle) => service.process.kill(isIdle ? "SIGSTOP" : "SIGCONT"),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
