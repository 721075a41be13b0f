import { create } from "@bufbuild/protobuf";
import { usageError } from "../errors.ts";
import { Liveness, type Member, MemberSchema, PeerState } from "../gen/hedgerow/v1/gossip_pb.ts";
import { MAX_NAME_BYTES } from "../limits.ts";

export { Liveness, PeerState };

/** One member's record. The newer of two records wins: by incarnation, version, then worse liveness. */
export interface MemberRecord {
  readonly name: string;
  /** `host:port` of the member's peer listener. */
  readonly address: string;
  /** Start of the member's process, milliseconds since the epoch, or more. Grows with each start. */
  readonly incarnation: number;
  /** Raised by the member itself with each change of its state and each refutation. */
  readonly version: number;
  readonly liveness: Liveness;
  readonly state: PeerState;
  /** Names of members that could not reach this one. Only for suspect and dead members. */
  readonly accusers?: readonly string[];
  /** Release that the member runs. The first release sends none. */
  readonly release?: string | undefined;
  /** Set if the member never leads. */
  readonly passive?: true | undefined;
  /** Set while the member runs with `--attach`, and no process offers to lead there. */
  readonly lacksProcess?: true | undefined;
  /** A bit for each kind of the user's message handlers that the member has had. */
  readonly handlers?: number | undefined;
  /** Set in the leave message of a process through which nothing was published. */
  readonly publishedNothing?: true | undefined;
}

/** The fields that only a leave message has. */
export type LeaveFields = Pick<MemberRecord, "publishedNothing">;

/** Upper limit against forged values. Wall clocks reach it in the year 10889. */
export const MAX_INCARNATION = 2 ** 48;
export const MAX_VERSION = 2 ** 31;
const MAX_ACCUSERS = 16;
/** Maximum characters of a release. A longer text is truncated. */
const MAX_RELEASE_LENGTH = 64;

export function supersedes(received: MemberRecord, known: MemberRecord): boolean {
  if (received.incarnation !== known.incarnation) return received.incarnation > known.incarnation;
  if (received.version !== known.version) return received.version > known.version;
  return received.liveness > known.liveness;
}

export function isPresent(record: MemberRecord): boolean {
  return record.liveness === Liveness.ALIVE || record.liveness === Liveness.SUSPECT;
}

const TRANSITIONS: Readonly<Record<PeerState, readonly PeerState[]>> = {
  [PeerState.UNSPECIFIED]: [],
  [PeerState.VIEWER]: [PeerState.PARTICIPANT],
  [PeerState.PARTICIPANT]: [PeerState.TERMINATING],
  [PeerState.TERMINATING]: [],
};

/** Throws `invalid_argument` with both states for an invalid transition. */
export function checkTransition(from: PeerState, to: PeerState): void {
  if (TRANSITIONS[from].includes(to)) return;
  const message = `state ${PeerState[from]} cannot become ${PeerState[to]}`;
  throw usageError(message);
}

/** Whether the record marks the member as suspect or dead. The member itself should refute that. */
export function isAccused(record: MemberRecord): boolean {
  return record.liveness === Liveness.SUSPECT || record.liveness === Liveness.DEAD;
}

/** Messages by record. Records are immutable and sent many times, so each is converted once. */
const wire = new WeakMap<MemberRecord, Member>();

export function toWire(record: MemberRecord): Member {
  const made = wire.get(record);
  if (made !== undefined) return made;
  const { name, address, version, liveness, state } = record;
  const message = create(MemberSchema, {
    name: name === address ? "" : name,
    address,
    incarnation: BigInt(record.incarnation),
    version,
    liveness,
    state,
    accusers: [...(record.accusers ?? [])],
    release: record.release ?? "",
    passive: record.passive ?? false,
    lacksProcess: record.lacksProcess ?? false,
    handlers: record.handlers ?? 0,
    publishedNothing: record.publishedNothing ?? false,
  });
  wire.set(record, message);
  return message;
}

/** Parses a record. Throws `invalid_argument` if it is malformed. */
export function fromWire(member: Member): MemberRecord {
  const incarnation = Number(member.incarnation);
  const isValid =
    member.name.length <= MAX_NAME_BYTES &&
    member.address !== "" &&
    member.address.length <= MAX_NAME_BYTES &&
    incarnation > 0 &&
    incarnation <= MAX_INCARNATION &&
    member.version <= MAX_VERSION &&
    Liveness[member.liveness] !== undefined &&
    member.liveness !== Liveness.UNSPECIFIED &&
    PeerState[member.state] !== undefined &&
    member.state !== PeerState.UNSPECIFIED &&
    member.accusers.length <= MAX_ACCUSERS &&
    member.accusers.every((accuser) => accuser.length <= MAX_NAME_BYTES);
  if (!isValid) throw usageError("gossip: a member's record is malformed");
  const { address, version, liveness, state, accusers } = member;
  const release = member.release.slice(0, MAX_RELEASE_LENGTH) || undefined;
  const name = member.name || address;
  const { passive, lacksProcess, handlers, publishedNothing } = member;
  const own = {
    release,
    ...(passive && { passive }),
    ...(lacksProcess && { lacksProcess }),
    ...(handlers !== 0 && { handlers }),
    ...(publishedNothing && { publishedNothing }),
  };
  const record = { name, address, incarnation, version, liveness, state, ...own };
  return isAccused(record) ? { ...record, accusers } : record;
}
