import { expect, test } from "bun:test";
import type { MemberInfo, MembersObserver } from "../../../src/api/members.ts";
import { warnOfOlderTokenReaders } from "../../../src/node/older-token-readers.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";

test("a node warns once of a member before 0.8.0, and only while its tokens have a scope", () => {
  const scopeRefusals = new Map<string, number>();
  const observers = new Set<MembersObserver>();
  const logger = new RecordingLogger();
  let changed = (): void => {};
  const onChange = (follower: () => void) => {
    changed = follower;
    return () => {};
  };
  const observe = (observer: MembersObserver) => {
    observers.add(observer);
    return () => void observers.delete(observer);
  };
  const warningsAfter = (...releases: (string | undefined)[]): number => {
    const members = releases.map((release) => ({ address: "b:1", release }) as MemberInfo);
    for (const observer of observers) observer(members);
    return logger.lines.length;
  };
  warnOfOlderTokenReaders(
    { report: { problem: null, scopeRefusals }, onChange },
    { logger, observe },
  );
  expect(warningsAfter("0.7.0")).toBe(0);

  scopeRefusals.set("shop", 0);
  changed();
  expect(warningsAfter("0.8.0", "0.10.0", "hedge", undefined)).toBe(0);
  expect([warningsAfter("0.8.0", "0.7.0"), warningsAfter("0.7.0", "0.6.0")]).toEqual([1, 1]);
  expect(logger.lines[0]).toMatch(/before 0\.8\.0 .*"member":"b:1"/);
  expect([warningsAfter("0.8.0"), warningsAfter("0.7.0")]).toEqual([1, 2]);

  scopeRefusals.clear();
  changed();
  expect(observers.size).toBe(0);
});
