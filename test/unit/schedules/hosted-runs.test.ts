import { expect, test } from "bun:test";
import { CHECK_RUN_MS, HostedRuns } from "../../../src/schedules/hosted-runs.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test("a follower at the host's own node leaves both monitors to other nodes, and is woken too", () => {
  const woken: string[] = [];
  const { signal } = new AbortController();
  const runs = new HostedRuns("a", new ManualClock(), signal, (_, nodes) => woken.push(...nodes));
  runs.host("report", "1", () => 1_000);
  const { monitor, other } = CHECK_RUN_MS;
  const nodes = ["a", "b", "c", "d"];
  expect(nodes.map((node) => runs.follow("report", "1", node))).toEqual([
    other,
    monitor,
    monitor,
    other,
  ]);
  runs.end("report", "1");
  expect(woken).toEqual(nodes);
});
