import { Liveness, type MemberRecord, PeerState } from "./member.ts";

/** Selects the members that count for each kind of work, by liveness and state. Each call reads the current list. */
export class MemberGroups {
  constructor(
    private readonly self: string,
    private readonly list: () => readonly MemberRecord[],
  ) {}

  /** Addresses of all members, this node's included. */
  all(): string[] {
    return this.list().map(addressOf);
  }

  /** Addresses of the other members. */
  others(): string[] {
    return this.#otherAddresses(this.list());
  }

  /** Addresses of the members that get broadcasts. */
  receivers(): string[] {
    return this.list().filter(isActive).map(addressOf);
  }

  /** Addresses of the members that respond and are not passive. Only they count for or against a leader or an owner. */
  voters(): string[] {
    return this.list().filter(isAlive).filter(isActive).map(addressOf);
  }

  /** The voters that may take over from a leader that steps down. */
  candidates(): MemberRecord[] {
    return this.list().filter(isStaying).filter(isActive);
  }

  /** Addresses of the other members that may store this node's spilled segments. */
  spillHosts(): string[] {
    return this.#otherAddresses(this.list().filter(isStaying));
  }

  hasSuspect(): boolean {
    return !this.list().every(isAlive);
  }

  isPassive(address: string): boolean {
    return this.list().some((member) => member.address === address && !isActive(member));
  }

  /** Incarnations of the members at this address. A previous process may still count as a member. */
  incarnationsAt(address: string): number[] {
    const members = this.list().filter((member) => member.address === address);
    return members.map(({ incarnation }) => incarnation);
  }

  #otherAddresses(members: readonly MemberRecord[]): string[] {
    const addresses = new Set(members.map(addressOf));
    addresses.delete(this.self);
    return [...addresses];
  }
}

function addressOf({ address }: MemberRecord): string {
  return address;
}

function isAlive({ liveness }: MemberRecord): boolean {
  return liveness === Liveness.ALIVE;
}

function isStaying(member: MemberRecord): boolean {
  return isAlive(member) && member.state !== PeerState.TERMINATING;
}

function isActive({ passive }: MemberRecord): boolean {
  return passive !== true;
}
