import { expect, test } from "bun:test";
import type { HedgerowClient } from "../../../src/client/api.ts";
import { OlderReleaseCheck } from "../../../src/client/claims/older-release-check.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

/** A check of a node whose members have these releases. The first member is the node itself. */
function checkOf(...releases: string[]) {
  const clock = new ManualClock();
  const node = { releases, calls: 0 };
  const status = async () => {
    node.calls++;
    const members = node.releases.map((release) => ({ release }));
    return { members, settings: node.releases[0] === "" ? undefined : {} };
  };
  const check = new OlderReleaseCheck(clock);
  const isOldest = () => check.isOldestRelease({ status } as unknown as HedgerowClient, {});
  return { clock, node, isOldest };
}

test("if each member names its release, one Status serves for 10 s, and then a rollback is noticed", async () => {
  const { clock, node, isOldest } = checkOf("0.6.0", "0.2.0");
  expect(await isOldest()).toBe(false);
  clock.pass(9_999);
  expect([await isOldest(), node.calls]).toEqual([false, 1]);
  node.releases = [""];
  clock.pass(1);
  expect([await isOldest(), node.calls]).toEqual([true, 2]);
});

test.each([
  ["another member", ["0.6.0", ""], false],
  ["the node", ["", "0.6.0"], true],
])("while %s has the oldest release, each permit calls Status", async (_, releases, expected) => {
  const { node, isOldest } = checkOf(...releases);
  expect([await isOldest(), await isOldest(), node.calls]).toEqual([expected, expected, 2]);
});
