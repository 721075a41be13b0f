import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTES = 10;

// The counts are from this scenario on the release 0.5.0. The bound also allows the leader's checks for crashed holders.
test.each([
  { nodes: 1, leaseMs: 5_000, postgres: false, released: 752, factor: 1.05 },
  { nodes: 3, leaseMs: 5_000, postgres: false, released: 991, factor: 1.05 },
  { nodes: 1, leaseMs: 30_000, postgres: false, released: 128, factor: 1.15 },
  { nodes: 3, leaseMs: 5_000, postgres: true, released: 949, factor: 1.2 },
  { nodes: 1, leaseMs: 30_000, postgres: true, released: 128, factor: 1.3 },
])(
  "$nodes idle nodes with a lease of $leaseMs ms (PostgreSQL: $postgres) query at most $factor times as often as the last release",
  ({ nodes, leaseMs, postgres, released, factor }) => {
    const story = new Story({ nodes, leaseMs, postgres });
    story.settledLeader();
    story.pass(60_000);
    story.recordTrace();
    story.pass(MINUTES * 60_000);
    expect(story.count(/store (?!.* answer$)/)).toBeLessThanOrEqual(factor * released);
  },
);
