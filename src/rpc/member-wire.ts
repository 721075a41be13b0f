import type { MemberInfo } from "../api/members.ts";

/** A member as the client API shows it. */
export function memberToWire(member: MemberInfo) {
  const { address, name, incarnation, state, suspect, release = "", passive = false } = member;
  return {
    address,
    name,
    release,
    passive,
    incarnation: BigInt(incarnation),
    state: suspect ? "suspect" : state,
  };
}
