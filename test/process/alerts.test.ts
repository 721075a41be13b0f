// A real Prometheus with the shipped rules, beside one real cluster for each fault.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { type ServedNode, serve, startProcess } from "../kit/cli/serve-kit.ts";
import { freePort } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";
import { callApi } from "./processes.ts";
import { TroubledShop } from "./troubled-alarms.ts";

const RULES = join(import.meta.dir, "../../deploy/monitoring/alerts.yaml");
const MINUTE_MS = 60_000;
const WITHIN_MS = 10 * MINUTE_MS;
/** That of the Prometheus operator. */
const INTERVAL = "30s";
const EXPECTED = [
  "dead HedgerowDown",
  "hung HedgerowScheduleOverruns",
  "orphan HedgerowScheduleFails",
  "orphan HedgerowScheduleOverdue",
];

/** A cluster whose nodes Prometheus discovers and forgets, as in Kubernetes. */
class Deployment {
  readonly nodes: ServedNode[] = [];

  private constructor(
    private readonly job: string,
    private readonly folder: string,
    private readonly targets: string,
  ) {}

  static async start(job: string, prometheusFolder: string): Promise<Deployment> {
    const deployment = new Deployment(job, await testFolder(), `${prometheusFolder}/${job}.json`);
    await deployment.add();
    return deployment;
  }

  get url(): string {
    return this.nodes[0]?.url ?? "";
  }

  async add(): Promise<string> {
    const node = await serve(this.folder, ["--lease", "10s"]);
    this.nodes.push(node);
    await this.#publish();
    return node.url;
  }

  async removeOldest(signal: NodeJS.Signals): Promise<void> {
    const oldest = this.nodes.shift();
    oldest?.process.child.kill(signal);
    await oldest?.process.ended();
    await this.#publish();
  }

  /** Starts a worker whose job is due every minute. */
  work(url: string, ...command: string[]): Bun.Subprocess {
    const words = ["schedule", "job", "* * * * *", "--server", url, "--", ...command];
    return startProcess(words, this.folder).child;
  }

  async #publish(): Promise<void> {
    const targets = this.nodes.map(({ url }) => new URL(url).host);
    await Bun.write(this.targets, JSON.stringify([{ targets, labels: { job: this.job } }]));
  }
}

/** Returns a function that gives the labels of a query's series. */
async function startPrometheus(folder: string, interval = INTERVAL) {
  const discovery = { files: [join(folder, "*.json")], refresh_interval: "5s" };
  const config = {
    global: { scrape_interval: interval, evaluation_interval: interval },
    rule_files: [RULES],
    scrape_configs: [{ job_name: "all", file_sd_configs: [discovery] }],
  };
  await Bun.write(join(folder, "prometheus.yml"), JSON.stringify(config));
  const address = `127.0.0.1:${freePort()}`;
  // Debian's build has other defaults for both paths.
  const paths = ["--config.file=prometheus.yml", "--storage.tsdb.path=data"];
  const prometheus = startProcess([...paths, `--web.listen-address=${address}`], folder, {}, [
    "prometheus",
  ]);
  await until("Prometheus is ready", () => prometheus.stderr.includes("Server is ready"));
  return async (query: string): Promise<Record<string, string>[]> => {
    const response = await fetch(
      `http://${address}/api/v1/query?${new URLSearchParams({ query })}`,
    );
    const { data } = (await response.json()) as {
      data: { result: { metric: Record<string, string> }[] };
    };
    return data.result.map(({ metric }) => metric);
  };
}

async function trial(): Promise<void> {
  const folder = await testFolder();
  const start = (job: string) => Deployment.start(job, folder);
  const starts = [start("dead"), start("hung"), start("orphan"), start("rolling")] as const;
  const [dead, hung, orphan, rolling] = await Promise.all(starts);
  const query = await startPrometheus(folder);
  const startedAt = Date.now();
  // The command ends with its worker.
  hung.work(hung.url, "sh", "-c", "while kill -0 $PPID; do sleep 1; done");

  const killAll = async () => {
    const isScraped = async () => (await query('hedgerow_build_info{job="dead"}')).length > 0;
    await until("the cluster is scraped", isScraped, 2 * MINUTE_MS);
    await dead.removeOldest("SIGKILL");
  };
  const failAndDie = async () => {
    const worker = orphan.work(orphan.url, "false");
    const runs = () => callApi(orphan.url, "ScheduleRuns", { name: "job" });
    const hasFailed = async () => JSON.stringify(await runs()).includes('"failed"');
    await until("the job has failed", hasFailed, 2 * MINUTE_MS);
    worker.kill("SIGKILL");
    await orphan.removeOldest("SIGKILL");
    await orphan.add();
  };
  const update = async () => {
    let worker = rolling.work(rolling.url, "sleep", "20");
    for (let pod = 0; pod < 3; pod++) {
      await Bun.sleep(35_000);
      const successor = rolling.work(await rolling.add(), "sleep", "20");
      worker.kill("SIGTERM");
      await worker.exited;
      await rolling.removeOldest("SIGTERM");
      worker = successor;
    }
  };
  const firedAfter = new Map<string, number>();
  let firing: string[] = [];
  const observe = async () => {
    while (Date.now() - startedAt < WITHIN_MS && !EXPECTED.every((each) => firing.includes(each))) {
      await Bun.sleep(2_000);
      const alerts = await query('ALERTS{alertstate="firing"}');
      firing = alerts.map(({ job, alertname }) => `${job} ${alertname}`);
      for (const alert of firing)
        if (!firedAfter.has(alert)) firedAfter.set(alert, (Date.now() - startedAt) / 1e3);
    }
  };
  await Promise.all([killAll(), failAndDie(), update(), observe()]);

  console.info("seconds from the start, which precedes each fault:", firedAfter);
  expect(firing).toEqual(expect.arrayContaining(EXPECTED));
  expect([...firedAfter.keys()].filter((alert) => alert.startsWith("rolling"))).toEqual([]);
  const succeeded =
    'time() - hedgerow_schedule_last_success_timestamp_seconds{job="rolling"} < 150';
  expect(await query(succeeded)).toHaveLength(1);
}

test(
  "dead pods, a missed time and a hung run alert within 10 minutes; an update does not",
  trial,
  12 * MINUTE_MS,
);

test(
  "a failed alarm raises an alert, and the alert's command runs the alarm again and ends the alert",
  async () => {
    const [folder, shop] = await Promise.all([testFolder(), TroubledShop.start()]);
    const targets = [{ targets: [new URL(shop.url).host], labels: { job: "shop" } }];
    await Bun.write(join(folder, "shop.json"), JSON.stringify(targets));
    // The rule has no `for`, so a short interval only saves time.
    const query = await startPrometheus(folder, "5s");
    const firing = () => query('ALERTS{alertname=~"HedgerowAlarms.*", alertstate="firing"}');
    const isScraped = async () => (await query('hedgerow_alarms{phase="failed"}')).length > 0;
    await until("the program is scraped", isScraped, 2 * MINUTE_MS);
    expect(await firing()).toEqual([]);

    await shop.fail("orders/1");
    const alert = await until("an alert fires", async () => (await firing())[0], 2 * MINUTE_MS);
    expect(alert).toMatchObject({
      alertname: "HedgerowAlarmsFailed",
      job: "shop",
      prefix: "orders/",
    });

    shop.repair();
    const retry = await cli(["alarms", "retry", alert.prefix ?? "", "--server", shop.url]);
    expect(retry).toEqual({ code: 0, stdout: "1 alarm is due again\n", stderr: "" });
    await until("the alert ends", async () => (await firing()).length === 0, 2 * MINUTE_MS);
    const isPaid = async () => (await shop.node.getEntry("orders/1"))?.value === '{"isPaid":true}';
    await until("the alarm's step is stored", isPaid, MINUTE_MS);
  },
  8 * MINUTE_MS,
);
