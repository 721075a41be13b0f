import type { Participant } from "./participants.ts";

/** Maximum announcements between two reads of the sessions. */
const MAX_ANNOUNCED = 10_000;

interface Announcement {
  readonly participant: Participant;
  readonly receivedAt: number;
}

/**
 * The other nodes with sessions: the last read of their rows, and the changes that they have announced since. A node
 * announces only what it has written. So a read that was sent after an announcement's arrival replaces it.
 */
export class Announcements {
  #read: readonly Participant[] = [];
  /** By process. */
  readonly #announced = new Map<string, Announcement>();

  /** Records a read of the other sessions. `sentAt`: when the call was sent. */
  onRead(others: readonly Participant[], sentAt: number): void {
    this.#read = others;
    for (const [process, { receivedAt }] of this.#announced)
      if (receivedAt < sentAt) this.#announced.delete(process);
  }

  /** Records an announcement, unless a later one has overtaken it. */
  add(participant: Participant, receivedAt: number): void {
    const process = processOf(participant);
    const known = this.#announced.get(process)?.participant;
    if (known === undefined ? this.#announced.size < MAX_ANNOUNCED : isNewer(participant, known))
      this.#announced.set(process, { participant, receivedAt });
  }

  /** The latest known revision of each node. */
  get others(): readonly Participant[] {
    if (this.#announced.size === 0) return this.#read;
    const unread = new Map(this.#announced);
    const read = this.#read.map((row) => {
      const process = processOf(row);
      unread.delete(process);
      const announced = this.#announced.get(process)?.participant;
      return announced !== undefined && isNewer(announced, row) ? announced : row;
    });
    return [...read, ...unread.values().map(({ participant }) => participant)];
  }
}

function processOf({ address, incarnation }: Participant): string {
  return `${incarnation} ${address}`;
}

function isNewer(a: Participant, b: Participant): boolean {
  return (a.revision ?? 0) > (b.revision ?? 0);
}
