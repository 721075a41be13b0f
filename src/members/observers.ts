import { MemberObservers } from "../portable/members/member-observers.ts";
import type { Clock } from "../runtime/runtime.ts";
import { type MemberRecord, PeerState } from "./member.ts";

/** The observers of a node's member table. */
export class Observers extends MemberObservers<MemberRecord> {
  constructor(clock: Pick<Clock, "now">, onError: (error: unknown) => void) {
    super(clock, onError, ({ state }) => state === PeerState.PARTICIPANT);
  }
}
