import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { Collector } from "../kit/observe/collector.ts";
import { describeUnless, missingPrograms } from "../kit/root.ts";
import { Cluster } from "./processes.ts";
import { freePorts } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";

// A real Prometheus (Debian's package prometheus) scrapes a real cluster.

interface Result {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/** One Prometheus server. */
class Prometheus implements AsyncDisposable {
  private constructor(
    private readonly url: string,
    private readonly child: Bun.Subprocess<"ignore", "ignore", "ignore">,
  ) {}

  static async start(targets: readonly string[]): Promise<Prometheus> {
    const folder = await temporaryFolder();
    const [port] = freePorts(1);
    const scrape = { job_name: "hedgerow", static_configs: [{ targets }] };
    const config = { global: { scrape_interval: "1s" }, scrape_configs: [scrape] };
    const file = join(folder, "prometheus.yml"); // JSON is YAML
    await Bun.write(file, JSON.stringify(config));
    const words = [
      `--config.file=${file}`,
      `--storage.tsdb.path=${join(folder, "data")}`,
      `--web.listen-address=127.0.0.1:${port}`,
      "--enable-feature=exemplar-storage",
    ];
    const child = Bun.spawn(["prometheus", ...words], {
      stdin: "ignore",
      stdout: "ignore",
      stderr: "ignore",
    });
    return new Prometheus(`http://127.0.0.1:${port}`, child);
  }

  /** Throws if the expression is invalid. */
  async query(expression: string): Promise<Result[]> {
    const body = new URLSearchParams({ query: expression });
    const response = await fetch(`${this.url}/api/v1/query`, { method: "POST", body });
    const answer = (await response.json()) as { error?: string; data: { result: Result[] } };
    if (!response.ok) throw new Error(`${expression}: ${answer.error}`);
    return answer.data.result;
  }

  /** Ids of the traces in the exemplars of the expression's series. */
  async traces(expression: string): Promise<string[]> {
    const end = `${Date.now() / 1e3}`;
    const query = new URLSearchParams({ query: expression, start: "0", end });
    const response = await fetch(`${this.url}/api/v1/query_exemplars?${query}`);
    const { data } = (await response.json()) as {
      data: { exemplars: { labels: { trace_id: string } }[] }[];
    };
    return data.flatMap(({ exemplars }) => exemplars.map(({ labels }) => labels.trace_id));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.kill("SIGKILL");
    await this.child.exited;
  }
}

interface Alerts {
  readonly groups: readonly { readonly rules: readonly { readonly expr: string }[] }[];
}

async function alertExpressions(): Promise<string[]> {
  const file = join(import.meta.dir, "../../deploy/monitoring/alerts.yaml");
  const { groups } = Bun.YAML.parse(await Bun.file(file).text()) as Alerts;
  return groups.flatMap(({ rules }) => rules.map(({ expr }) => expr));
}

describeUnless(missingPrograms("prometheus"), "a Prometheus that scrapes", () => {
  test("finds every node up, one leader, and no reason for an alert", async () => {
    using collector = new Collector();
    await using cluster = await Cluster.start({
      lease: "60s",
      flags: ["--otlp-endpoint", collector.url],
    });
    const leader = await cluster.settled();
    for (const node of cluster.nodes) await node.put("key", "value", node.address);
    const targets = cluster.nodes.map(({ url }) => new URL(url).host);
    await using prometheus = await Prometheus.start(targets);
    await until("Prometheus has scraped all nodes", async () => {
      const up = await prometheus.query("up == 1").catch(() => []);
      return up.length === targets.length;
    });
    const leads = await prometheus.query("hedgerow_is_leader == 1");
    expect(leads.map(({ metric }) => metric.instance)).toEqual([new URL(leader.url).host]);
    const peers = await prometheus.query('hedgerow_cluster_node_peers{state="participant"}');
    expect(peers.map(({ value }) => value[1])).toEqual(["3", "3", "3"]);
    const puts = await prometheus.query('sum(hedgerow_calls_total{call="put",code="ok"})');
    expect(puts[0]?.value[1]).toBe("3");
    const slow =
      'histogram_quantile(1, sum by (le) (hedgerow_call_duration_seconds_bucket{call="put"}))';
    expect(Number((await prometheus.query(slow))[0]?.value[1])).toBeWithin(Number.MIN_VALUE, 60);
    const traces = await prometheus.traces('hedgerow_call_duration_seconds_bucket{call="put"}');
    expect(traces.length).toBeGreaterThan(0);
    const isRecorded = (trace: string) => collector.spans.some(({ traceId }) => traceId === trace);
    await until("the traces of its exemplars", () => traces.every(isRecorded));
    const alerts = await alertExpressions();
    expect(alerts.length).toBeGreaterThan(4);
    for (const alert of alerts) expect([alert, await prometheus.query(alert)]).toEqual([alert, []]);
  });
});
