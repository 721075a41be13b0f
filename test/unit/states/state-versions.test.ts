import { expect, test } from "bun:test";
import type { MemberInfo } from "../../../src/api/members.ts";
import { olderMemberError } from "../../../src/states/state-versions.ts";

const MEMBER: MemberInfo = {
  name: "other",
  address: "10.0.0.2:8080",
  incarnation: 1,
  state: "participant",
  suspect: false,
};

function refusalBeside(member: Partial<MemberInfo>, version = 2): string | undefined {
  return olderMemberError("games/", version, [{ ...MEMBER, ...member }])?.code;
}

test("a member of 0.6.0 may own keys: a handler of version 2 is refused, and one of version 1 is not", () => {
  expect(refusalBeside({ release: "0.6.0" })).toBe("not_supported");
  expect(refusalBeside({ release: "0.6.0" }, 1)).toBeUndefined();
});

test.each<[string, Partial<MemberInfo>]>([
  ["a passive member of 0.6.0", { release: "0.6.0", passive: true }],
  ["Go's hedge", { release: "hedge" }],
  ["a member that names no release", {}],
  ["a member of 0.7.0", { release: "0.7.0" }],
  ["a member of 0.10.0", { release: "0.10.0" }],
])("beside %s, a handler of version 2 runs", (_, member) => {
  expect(refusalBeside(member)).toBeUndefined();
});
