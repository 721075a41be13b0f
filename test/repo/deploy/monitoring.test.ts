import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../src/client/node.ts";
import { LAST_TIME, type ScheduleState } from "../../../src/schedules/schedule-state.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { parseExposition } from "../../kit/observe/exposition.ts";
import { until } from "../../kit/wait.ts";

const folder = join(import.meta.dir, "../../../deploy/monitoring");
const read = (name: string) => Bun.file(join(folder, name)).text();

interface Rules {
  readonly groups: readonly { readonly rules: readonly { readonly expr: string }[] }[];
}

interface Dashboard {
  readonly panels: readonly {
    readonly id: number;
    readonly targets?: readonly { readonly expr: string }[];
  }[];
}

async function expressions(): Promise<string[]> {
  const { groups } = Bun.YAML.parse(await read("alerts.yaml")) as Rules;
  const { panels } = JSON.parse(await read("dashboard.json")) as Dashboard;
  expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  const shown = panels.flatMap(({ targets = [] }) => targets);
  return [...groups.flatMap(({ rules }) => rules), ...shown].map(({ expr }) =>
    expr.replaceAll("$__rate_interval", "1m"),
  );
}

test("alerts and dashboard use metrics that a node exposes", async () => {
  const { url } = await serve(await testFolder(), ["--workers"]);
  const page = await fetch(`${url}/metrics`);
  const exposed = parseExposition(await page.text());
  const used = (await expressions()).flatMap(
    (expr) => expr.match(/\b(hedgerow|process)_\w+/g) ?? [],
  );
  expect(used.length).toBeGreaterThan(30);
  const unknown = used.filter((name) => !exposed.has(name.replace(/_bucket$/, "")));
  expect(unknown).toEqual([]);
});

test.each([
  "hedgerow_handler_failures_total",
  "hedgerow_attached_processes",
  "hedgerow_grants_expired_total",
  "hedgerow_schedule_paused",
  "hedgerow_alarms",
  "hedgerow_activities",
  "hedgerow_prefix_workers",
  "hedgerow_steps_total",
  "hedgerow_step_duration_seconds_bucket",
])("the dashboard shows %s", async (metric) => {
  expect(await read("dashboard.json")).toContain(`${metric}{`);
});

test("prometheus-rule.yaml has the rules of alerts.yaml", async () => {
  const { spec } = Bun.YAML.parse(await read("prometheus-rule.yaml")) as { readonly spec: unknown };
  expect(spec).toEqual(Bun.YAML.parse(await read("alerts.yaml")));
});

async function promtool(args: readonly string[], stdin = ""): Promise<void> {
  const child = Bun.spawn(["promtool", ...args], {
    stdin: new Blob([stdin]),
    stdout: "pipe",
    stderr: "pipe",
  });
  const [said, warned] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  expect({ code: await child.exited, output: said + warned }).toEqual({
    code: 0,
    output: expect.stringContaining("SUCCESS"),
  });
}

const missing = Bun.which("promtool") === null ? "there is no promtool (prometheus)" : null;
if (missing !== null) process.stderr.write(`SKIPPED: promtool check rules: ${missing}\n`);

test.skipIf(missing !== null)(
  "promtool accepts the rules and the dashboard's queries",
  async () => {
    await promtool(["check", "rules", join(folder, "alerts.yaml")]);
    const rules = (await expressions()).map((expr, at) => ({ record: `query_${at}`, expr }));
    await promtool(
      ["check", "rules", "/dev/stdin"],
      JSON.stringify({ groups: [{ name: "all", rules }] }),
    );
  },
);

test.skipIf(missing !== null)(
  "each alert fires for its fault, and none for a cluster that works",
  async () => {
    await promtool(["test", "rules", join(import.meta.dir, "alerts.yaml")]);
  },
);

/** The rows of 1,100 healthy schedules, and of one for each alert. */
function scheduleRows(now: number): { key: string; value: string }[] {
  const healthy: ScheduleState = {
    cron: "0 0 29 2 *",
    timeZone: "UTC",
    since: now,
    declaredBy: "",
    progress: { time: now, attempt: 0, done: true },
    crashes: 0,
    failures: 0,
    lastSuccess: now - 1_000,
    runs: [],
  };
  const time = Date.parse("2020-02-29");
  const late = { since: time, progress: { time, attempt: 1, done: true } };
  const changes: Record<string, Partial<ScheduleState>> = {
    ...Object.fromEntries(Array.from({ length: 1_100 }, (_, i) => [`bill/${i}`, {}])),
    failed: { lastFailure: now },
    late,
    hung: { ...late, runs: [{ time, attempt: 1, node: "a", began: time }] },
    skipped: { runs: [{ time, attempt: 0, node: "a", outcome: "skipped", ended: now }] },
    paused: { pause: { from: now }, retryAt: LAST_TIME },
  };
  return Object.entries(changes).map(([name, change]) => ({
    key: `__schedule/state/${name}`,
    value: JSON.stringify({ ...healthy, ...change }),
  }));
}

test.skipIf(missing !== null)(
  "with --schedule-metrics problems, 1,105 schedules have few series, from which each alert names its schedule",
  async () => {
    const temporary = await testFolder();
    const { url } = await serve(temporary, ["--schedule-metrics", "problems"]);
    await using client = connect(url, { timeoutMs: 60_000 });
    const rows = scheduleRows(Date.now());
    while (rows.length > 0) await client.transaction({ put: rows.splice(0, 100) });
    const lines = await until("the leader has read the schedules", async () => {
      const page = await (await fetch(`${url}/metrics`)).text();
      return page.includes('schedule="') ? page.match(/^hedgerow_schedule_.*/gm) : null;
    });
    expect(lines).toHaveLength(7 + 6 + 5);

    const input = lines.map((line) => {
      const [series, value] = line.split(" ");
      return { series, values: `${value}x5` };
    });
    const alerts = {
      Fails: "failed",
      Overdue: "late",
      Overruns: "hung",
      Skipped: "skipped",
      Paused: "paused",
    };
    const check = {
      expr: 'count by (alertname, schedule) (ALERTS{alertname=~"HedgerowSchedule.*"})',
      eval_time: "5m",
      exp_samples: Object.entries(alerts).map(([alert, schedule]) => ({
        labels: `{alertname="HedgerowSchedule${alert}", schedule="${schedule}"}`,
        value: 1,
      })),
    };
    const tests = [{ interval: "1m", input_series: input, promql_expr_test: [check] }];
    const file = join(temporary, "alerts.json");
    await Bun.write(file, JSON.stringify({ rule_files: [join(folder, "alerts.yaml")], tests }));
    await promtool(["test", "rules", file]);
  },
);
