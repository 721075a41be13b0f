import { expect, test } from "bun:test";
import { join } from "node:path";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { parseExposition } from "../../kit/observe/exposition.ts";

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
  const { url } = await serve(await testFolder(), ["--attach"]);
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
  "hedgerow_steps_total",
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
