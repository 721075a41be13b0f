// Three nodes on PostgreSQL, and two processes of worker.mjs.
import { join } from "node:path";
import { connect } from "../../../../src/client/node.ts";
import { PostgresServer, type Settings } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { Cluster, type Place } from "../../processes.ts";
import { ReportingProgram } from "../reporting-program.ts";

const WORKERS = 2;
const PATIENCE_MS = 60_000;

export interface WorkerReport {
  readonly running: number;
  readonly begun: number;
  /** Attempts that were not the first of their activity. */
  readonly repeated: number;
  readonly probes: number;
  /** When each activity has got its signal, in milliseconds since the epoch. */
  readonly signals: Readonly<Record<string, number>>;
}

export interface HoldersOptions {
  /** Maximum running attempts of all workers together. */
  readonly capacity: number;
  readonly places?: readonly Place[];
  readonly postgres?: Settings;
}

export class Holders implements AsyncDisposable {
  private constructor(
    readonly server: PostgresServer,
    readonly cluster: Cluster,
    private readonly client: ReturnType<typeof connect>,
    private readonly workers: readonly ReportingProgram[],
    private readonly resources: AsyncDisposableStack,
  ) {}

  static async start({ capacity, places, postgres }: HoldersOptions): Promise<Holders> {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await PostgresServer.start(postgres));
    const cluster = stack.use(
      await Cluster.start({
        ...(places && { places }),
        lease: "5s",
        flags: ["--store", server.url, "--workers", "--state-prefix", "holders/"],
      }),
    );
    await cluster.settled();
    const urls = cluster.nodes.map(({ url }) => url);
    const command = ["node", join(import.meta.dir, "worker.mjs")];
    const startWorker = (): Promise<ReportingProgram> =>
      stack.use(new ReportingProgram(command, [urls.join(), `${capacity / WORKERS}`])).started();
    const workers = await Promise.all(Array.from({ length: WORKERS }, startWorker));
    const client = stack.use(connect(urls));
    return new Holders(server, cluster, client, workers, stack.move());
  }

  /** Calls a method of the actor with this number. With an `id` the client retries it through a failover. */
  async call<Result>(
    holder: number,
    method: string,
    args: unknown[] = [],
    id?: string,
  ): Promise<Result> {
    const message = JSON.stringify({ method, args });
    const options = { timeoutMs: PATIENCE_MS, ...(id !== undefined && { id }) };
    const reply = await this.client.sendToOwner(`holders/${holder}`, message, options);
    return JSON.parse(Buffer.from(reply).toString());
  }

  /** The sum of the workers' reports. */
  async report(): Promise<WorkerReport> {
    const reports = await Promise.all(this.workers.map((each) => each.report<WorkerReport>()));
    const sum = (field: Exclude<keyof WorkerReport, "signals">): number =>
      reports.reduce((total, report) => total + report[field], 0);
    return {
      running: sum("running"),
      begun: sum("begun"),
      repeated: sum("repeated"),
      probes: sum("probes"),
      signals: Object.assign({}, ...reports.map(({ signals }) => signals)),
    };
  }

  async untilReported(what: string, isSo: (report: WorkerReport) => boolean): Promise<void> {
    const isReported = async (): Promise<boolean> => {
      await Bun.sleep(50);
      return isSo(await this.report());
    };
    await until(what, isReported, PATIENCE_MS);
  }

  /** Lets one attempt return. */
  async releaseOne(): Promise<void> {
    await this.workers[0]?.report("release");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
