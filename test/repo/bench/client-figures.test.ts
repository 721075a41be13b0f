import { expect, test } from "bun:test";
import { join } from "node:path";
import { benchmark } from "../../../bench/cases/client/client.ts";
import { type CaseResult, NotHere, runCase } from "../../../bench/harness/harness.ts";

const read = (path: string): Promise<string> =>
  Bun.file(join(import.meta.dir, "../../..", path)).text();

/** Runs a case of `bench client` with made-up rates, by contender. A contender without a rate is not measured. */
function resultOf(title: string, rates: Readonly<Record<string, number>>): Promise<CaseResult> {
  const subject = benchmark.cases.find((each) => each.title === title);
  if (subject === undefined) throw new Error(`bench client has no case ${title}`);
  const contenders = subject.contenders.map((contender) => ({
    ...contender,
    async start() {
      const perSecond = rates[contender.name];
      if (perSecond === undefined) throw new NotHere("no rate");
      return { measure: async () => ({ perSecond }), [Symbol.asyncDispose]: async () => {} };
    },
  }));
  return runCase({ ...subject, contenders }, { rounds: 1, seconds: 1 });
}

const results = await Promise.all([
  resultOf("Go, put, 64 callers", { ours: 4_000.4, etcd: 2_000 }),
  resultOf("Go, watch, 1 watcher", { ours: 500, etcd: 1_000 }),
  resultOf("Go, hand-over", { ours: 6, etcd: 6 }),
  resultOf("Node, put, 64 callers", { ours: 12_000, etcd: 3_000 }),
  resultOf("Node, get, 1 caller", { etcd: 900 }),
  resultOf("Node, beside waits, 1 caller", { ours: 300, "ours, no shared requests": 100 }),
  resultOf("Python with asyncio, put, 64 callers", { ours: 5_000, "91c23cb3": 1_000 }),
]);

const matchesOf = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, found = ""]) => found);
const ratiosOf = (svg: string): string[] => matchesOf(svg, />([\d.]+)×</g);

test("the overview has a row for each measured load, and only ratios to etcd", () => {
  expect(benchmark.overview?.(results)?.split("\n")).toEqual([
    "| case             | callers | Go    | of etcd | Node   | of etcd | Python with asyncio |",
    "| ---------------- | ------- | ----- | ------- | ------ | ------- | ------------------- |",
    "| put              | 64      | 4,000 | 2.00    | 12,000 | 4.00    | 5,000               |",
    "| watch, 1 watcher | 1       | 500   | 0.50    |        |         |                     |",
    "| beside waits     | 1       |       |         | 300    |         |                     |",
  ]);
  expect(benchmark.overview?.([])).toBeNull();
});

test("the picture has a bar for each ratio to etcd, on the scale of etcd's line", () => {
  const svg = benchmark.picture?.(results) ?? "";
  expect(matchesOf(svg, /text-anchor="\w+">([^<]+)</g)).toEqual([
    "put, 64 callers",
    "Go",
    "2.00×",
    "Node",
    "4.00×",
    "watch, 1 watcher",
    "Go",
    "0.50×",
    "etcd = 1",
  ]);
  const [barsX = 0] = matchesOf(svg, /class="bar" x="(\d+)"/g).map(Number);
  const [etcdX = 0] = matchesOf(svg, /class="etcd" x1="(\d+)"/g).map(Number);
  const lengths = matchesOf(svg, /class="bar.* width="(\d+)"/g).map(Number);
  expect(lengths.map((length) => length / (etcdX - barsX))).toEqual([2, 4, 0.5]);
});

test("the README's picture shows the ratios of the benchmarks' first table on PostgreSQL", async () => {
  const page = await read("docs/internals/benchmarks.md");
  const [table = ""] = matchesOf(page, /^### Clients on PostgreSQL$.*?^(\|.*?)\n\n/gms);
  const ratios = matchesOf(table, / (\d+\.\d\d) /g);
  expect(ratios.length).toBeGreaterThan(0);
  expect(ratiosOf(await read("docs/clients-and-etcd.svg"))).toEqual(ratios);
});
