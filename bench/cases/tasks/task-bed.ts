import { join } from "node:path";
import { $, SQL } from "bun";
import { Cluster, type Node } from "../../../test/process/processes.ts";
import {
  contenderPath,
  processorTimeUs,
  repository,
  treeProcessorTimeUs,
} from "../../harness/processes.ts";
import { installPythonPeer } from "../../harness/python-peer.ts";
import { ActivityService, countCommits } from "../activities/activity-bed.ts";
import { buildBinary, cached } from "../client/client-drivers.ts";
import { startPostgres } from "../postgres/server.ts";

export const WORKERS = 2;
const PACKAGES = [
  "Django==6.1.4",
  "psycopg[binary,pool]==3.3.11",
  "django-tasks-db==0.13.0",
  "procrastinate[django]==3.12.0",
  "dbos==3.9.0",
];

/** Counts the tasks whose result is not yet stored. The names are those of contenders/django_tasks/manage.py. */
const UNFINISHED = {
  hedgerow: `SELECT count(*) FROM hedgerow.logtable_keys AS k JOIN hedgerow.logtable USING (hash)
    WHERE timestamp = newest AND k.key >= '__activities/' AND k.key < '__activities0' AND value <> ''`,
  tasks_db: "SELECT count(*) FROM django_tasks_database_dbtaskresult WHERE status <> 'SUCCESSFUL'",
  procrastinate: "SELECT count(*) FROM procrastinate_jobs WHERE status <> 'succeeded'",
  dbos: "SELECT count(*) FROM dbos.workflow_status WHERE status <> 'SUCCESS'",
};

export type TaskSystem = keyof typeof UNFINISHED;

/** Totals since the start. */
export type Usage = Readonly<Record<"nodeUs" | "workersUs" | "postgresUs" | "commits", number>>;

/** The PostgreSQL, the workers and the enqueuing process of one system. */
export interface TaskBed extends AsyncDisposable {
  readonly workers: readonly ActivityService[];
  /** Prints a line like a worker's when a commit begins. */
  readonly enqueuer: ActivityService;
  countUnfinished(): Promise<number>;
  countStatements(): Promise<number>;
  usage(): Promise<Usage>;
  /** Suspends workers whose polls would take CPU time from the other systems. */
  setIdle(isIdle: boolean): void;
}

const installProject = cached((root) =>
  installPythonPeer("django-tasks", [...PACKAGES, `--editable=${join(root, "clients/python")}`]),
);

export async function startTaskBed(system: TaskSystem): Promise<TaskBed> {
  const python = await installProject(repository);
  await using stack = new AsyncDisposableStack();
  const postgres = stack.use(
    await startPostgres({ shared_preload_libraries: "pg_stat_statements" }),
  );
  const database = new SQL(postgres.url, { max: 1, tls: false });
  stack.defer(() => database.close({ timeout: 0 }));
  await database`CREATE EXTENSION pg_stat_statements`;
  const node =
    system === "hedgerow" ? await startNode(stack, `${postgres.url}?schema=hedgerow`) : null;
  const manage = [
    ...(node === null ? [] : ["env", `HEDGEROW_SERVER=${node.url}`]),
    ...[python, contenderPath("django_tasks/manage.py"), system, `${postgres.port}`],
  ];
  await $`${manage} migrate`;
  const start = async (command: string) =>
    stack.use(await ActivityService.start([...manage, command]));
  const workers: ActivityService[] = [];
  while (workers.length < WORKERS) workers.push(await start("worker"));
  const enqueuer = await start("enqueuer");
  const readNumber = async (query: string) => Number((await database.unsafe(query).values())[0][0]);
  const running = stack.move();
  return {
    workers,
    enqueuer,
    countUnfinished: () => readNumber(UNFINISHED[system]),
    countStatements: () =>
      readNumber(
        "SELECT sum(calls) FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'",
      ),
    async usage() {
      const workersUs = await Promise.all(workers.map((each) => processorTimeUs(each.process)));
      return {
        nodeUs: node === null ? 0 : await processorTimeUs(node),
        workersUs: workersUs.reduce((a, b) => a + b),
        postgresUs: await treeProcessorTimeUs(postgres.pid),
        commits: await countCommits(database),
      };
    },
    setIdle(isIdle) {
      if (system !== "tasks_db" && system !== "dbos") return;
      for (const worker of workers) worker.process.kill(isIdle ? "SIGSTOP" : "SIGCONT");
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

async function startNode(stack: AsyncDisposableStack, store: string): Promise<Node> {
  const binary = await buildBinary(repository);
  const flags = ["--store", store, "--workers", "--state-prefix=tasks/", "--inbox=tasks/=postgres"];
  return stack.use(await Cluster.start({ binary, flags, nodes: 1, lease: "" })).settled();
}
