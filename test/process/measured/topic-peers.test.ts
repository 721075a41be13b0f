// CI compiles neither driver of the benchmark of topics, and has no NATS.
import { expect, test } from "bun:test";
import { benchmark } from "../../../bench/cases/client/client.ts";
import { type Case, runCase } from "../../../bench/harness/harness.ts";
import { table } from "../../../bench/harness/report.ts";

/** The first run compiles the clients of NATS and Redis. */
const BUILD_MS = 600_000;

test.each(["Go, topic, 64 publishers", "Node, topic, 200 subscribers"])(
  "%s: Hedgerow, NATS and Redis deliver each message, without a gap",
  async (title) => {
    const subject = benchmark.cases.find((each) => each.title === title) as Case;
    const result = await runCase({ ...subject, warmUpSeconds: 0 }, { rounds: 1, seconds: 1 });
    console.log(table(result));
    for (const { name, absent, spread } of result.rows) {
      expect(absent, name).toBeUndefined();
      expect(spread.serversUs?.median, name).toBeGreaterThan(0);
      expect(spread.gaps?.max, name).toBe(0);
    }
  },
  BUILD_MS,
);
