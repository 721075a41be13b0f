import { join } from "node:path";
import { Process } from "../../kit/cli/process-kit.ts";
import type { PostgresServer } from "../../kit/postgres/server.ts";
import { installPythonClient } from "../../kit/python.ts";
import { until } from "../../kit/wait.ts";
import {
  type EnqueuedTask,
  isFinished,
  type Reading,
  type TaskHistory,
  type TaskRun,
} from "./checks.ts";

const PATIENCE_MS = 300_000;
const POLL_MS = 200;
const READINGS_PER_CALL = 200;

/** The flags that the guide prints. */
export function nodeFlags({ url }: PostgresServer): string[] {
  const tasks = ["--workers", "--state-prefix", "tasks/", "--inbox", "tasks/=postgres"];
  return ["--store", `${url}?schema=hedgerow`, ...tasks];
}

/** See `add_order` in manage.py. */
export type Flaw = "lost" | "twice" | "apart";

interface Events {
  enqueued: EnqueuedTask[];
  began: Omit<TaskRun, "mayRepeat">[];
  raised: Pick<TaskRun, "run">[];
  reply: { value: unknown }[];
}

/** A process of manage.py. */
export class ProjectProcess extends Process {
  readonly #events: Events = { enqueued: [], began: [], raised: [], reply: [] };

  get events(): Events {
    const lines = this.stdout.split("\n");
    this.stdout = lines.pop() ?? "";
    for (const event of lines.map((line) => JSON.parse(line)))
      this.#events[event.event as keyof Events].push(event);
    return this.#events;
  }

  /** One call at a time. */
  async call(...args: readonly unknown[]): Promise<unknown> {
    await this.child.stdin.write(`${JSON.stringify(args)}\n`);
    const takeReply = () => {
      if (this.child.exitCode !== null) throw new Error(`manage.py has ended: ${this.stderr}`);
      return this.events.reply.shift();
    };
    return (await until("manage.py replies", takeReply, PATIENCE_MS)).value;
  }
}

/** The processes of a Django project, and all that they have seen. */
export class TaskProject implements AsyncDisposable {
  readonly #workers: ProjectProcess[] = [];
  readonly #readings: Reading[] = [];
  readonly #finishedIds = new Set<string>();
  readonly #enqueuer: ProjectProcess;
  readonly #reader: ProjectProcess;

  private constructor(
    private readonly postgres: PostgresServer,
    private readonly spawn: (command: string) => ProjectProcess,
  ) {
    this.#enqueuer = spawn("enqueuer");
    this.#reader = spawn("reader");
  }

  static async start(postgres: PostgresServer, url: string, folder: string): Promise<TaskProject> {
    const program = [await installPythonClient(), join(import.meta.dir, "manage.py")];
    await postgres.sql("CREATE TABLE orders (id integer PRIMARY KEY)");
    const spawn = (command: string) =>
      new ProjectProcess([`${postgres.port}`, command], folder, { HEDGEROW_SERVER: url }, program);
    return new TaskProject(postgres, spawn);
  }

  get livingWorkers(): ProjectProcess[] {
    return this.#workers.filter(({ child }) => !child.killed);
  }

  async addWorker(): Promise<void> {
    const worker = this.spawn("worker");
    this.#workers.push(worker);
    await worker.waitForOutput(/^The worker runs/m);
  }

  /** Resolves when so many further tasks are committed. */
  async enqueue(count: number, flaw?: Flaw): Promise<void> {
    await this.#enqueuer.call(count, flaw ?? "");
  }

  countRuns(): number {
    return this.#workers.reduce((sum, { events }) => sum + events.began.length, 0);
  }

  /** Reads some results of tasks that have run, and that no reading has shown as finished. */
  async readNewResults(): Promise<void> {
    const orders = new Set(this.#runs().map(({ order }) => order));
    const open = this.#tasks().filter(
      ({ order, id }) => orders.has(order) && !this.#finishedIds.has(id),
    );
    await this.#read(open.slice(0, READINGS_PER_CALL));
  }

  /** Waits until no task is left in the inbox or has work to do. Then reads all results again. */
  async finish(): Promise<TaskHistory> {
    const isDrained = async () => (await this.#countUnfinished()) === 0;
    await this.until("all tasks have ended", isDrained);
    const unread = this.#tasks().slice();
    await this.until("all results are read", async () => {
      while (unread.length > 0) {
        const count = await this.#read(unread.slice(0, READINGS_PER_CALL));
        if (unread.splice(0, count).length === 0) return false;
      }
      return true;
    });
    const rows = await this.postgres.sql("SELECT id FROM orders");
    const committed = new Set(rows.map(({ id }) => Number(id)));
    return { tasks: this.#tasks(), committed, runs: this.#runs(), readings: this.#readings };
  }

  /** Like `until`, but its error shows the workers' logs. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await until(what, () => Bun.sleep(POLL_MS).then(condition), PATIENCE_MS);
    } catch (cause) {
      const logs = this.#workers.slice(-4).map(({ stderr }) => stderr.slice(-1_000));
      throw new Error([cause, ...logs].join("\n"), { cause });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const processes = [this.#enqueuer, this.#reader, ...this.#workers];
    for (const { child } of processes) child.kill("SIGKILL");
    await Promise.all(processes.map((each) => each.ended()));
  }

  #tasks(): readonly EnqueuedTask[] {
    return this.#enqueuer.events.enqueued;
  }

  #runs(): TaskRun[] {
    return this.#workers.flatMap(({ events, child }) => {
      const raised = new Set(events.raised.map(({ run }) => run));
      const wasKilled = child.signalCode === "SIGKILL";
      return events.began.map((each) => ({
        ...each,
        mayRepeat: wasKilled || raised.has(each.run),
      }));
    });
  }

  /** Returns the number of readings, which is lower in an outage. */
  async #read(tasks: readonly EnqueuedTask[]): Promise<number> {
    const readings = (await this.#reader.call(...tasks.map(({ id }) => id))) as Reading[];
    this.#readings.push(...readings);
    for (const { id } of readings.filter(isFinished)) this.#finishedIds.add(id);
    return readings.length;
  }

  async #countUnfinished(): Promise<number> {
    const [row] = await this.postgres.sql(`
      SELECT (SELECT count(*) FROM hedgerow.logtable_inbox) + count(*) AS count
      FROM hedgerow.logtable_keys AS k JOIN hedgerow.logtable USING (hash)
      WHERE timestamp = newest AND k.key LIKE 'tasks/%' AND value LIKE '%"READY"%'`);
    return Number(row?.count);
  }
}
