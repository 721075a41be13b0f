import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTES = 10;

// The counts are from this scenario on the release 91c23cb3.
test.each([
  { nodes: 1, leaseMs: 5_000, released: 752 },
  { nodes: 3, leaseMs: 5_000, released: 991 },
  { nodes: 1, leaseMs: 30_000, released: 128 },
])(
  "$nodes idle nodes with a lease of $leaseMs ms query at most a twentieth more than the last release",
  ({ nodes, leaseMs, released }) => {
    const story = new Story({ nodes, leaseMs });
    story.settledLeader();
    story.pass(60_000);
    story.recordTrace();
    story.pass(MINUTES * 60_000);
    expect(story.count(/store (?!.* answer$)/)).toBeLessThanOrEqual(1.05 * released);
  },
);
