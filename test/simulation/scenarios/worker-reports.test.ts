// What operators learn about workers, with a cut link and with hundreds of workers.
import { create } from "@bufbuild/protobuf";
import { expect, setDefaultTimeout, test } from "bun:test";
import { workerReportRows } from "../../../src/cli/commands/worker-report.ts";
import { checkWorkers } from "../../../src/cli/doctor/workers.ts";
import {
  StatusResponseSchema,
  WorkerReportSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { mergeWorkerReports, reportNodeWorkers } from "../../../src/node/reports/worker-report.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("doctor at any node names a cut link between an owner and a home, until the link heals", () => {
  const story = new WorkerStory();
  const [third, owner, home] = story.leaderFirst();
  story.addWorker(undefined, { home });
  const failuresAt = ({ core }: SimulatedNode) => {
    const { attach, workers } = story.value(core.processReporter.report(true));
    const status = create(StatusResponseSchema, {
      ...(attach && { attach }),
      ...(workers && { workers }),
    });
    return checkWorkers(status).flatMap(({ ok, says }) => (ok ? [] : says));
  };
  expect(failuresAt(third)).toEqual([]);

  story.cluster.network.cut(owner.address, home.address);
  story.pass(10_000);
  const named = `${owner.address} does not reach the workers of ${home.address}: `;
  for (const node of [third, owner])
    expect(failuresAt(node)).toContainEqual(expect.stringContaining(named));

  story.cluster.network.healAll();
  story.pass(5_000);
  expect(failuresAt(third)).toEqual([]);
});

test("300 workers on three nodes take a row for each version", () => {
  const reports = ["a", "b", "c"].map((address) => {
    const workers = Array.from({ length: 100 }, (_, at) => ({
      process: `${address}-${100 + at}`,
      stateHandlers: { versionOf: () => (at === 99 ? 2 : 1) },
    }));
    return reportNodeWorkers({ address, statePrefixes: ["orders/"], workers, unreachedHomes: [] });
  });
  const report = create(WorkerReportSchema, mergeWorkerReports(reports, new Set()));
  expect(workerReportRows(report).slice(1)).toEqual([
    ["orders/", "1", "297", "a-100, a-101, a-102 and 294 more"],
    ["orders/", "2", "3", "a-199, b-199, c-199"],
  ]);
});
