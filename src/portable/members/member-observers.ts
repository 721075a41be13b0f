import { DURATION_BOUNDS, Histogram } from "../../observe/call-counts.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Called with all present members, including this node. Returning false ends the observation. */
type Observer<Member> = (members: readonly Member[]) => unknown;

interface Registration<Member> {
  readonly callback: Observer<Member>;
  readonly participantsOnly: boolean;
  /** Participants as of the last call; null until the call with the present members. */
  participants: string | null;
  /** Whether a call is in progress, and whether the members have changed during that call. */
  busy: boolean;
  behind: boolean;
}

/**
 * Calls observers in the background, in order of registration. Each gets only the latest state, so a slow observer
 * skips intermediate states and delays no other.
 */
export class MemberObservers<Member extends { readonly name: string; readonly address: string }> {
  /** Durations of the calls, in seconds. */
  readonly durations = new Histogram(DURATION_BOUNDS);
  readonly #registrations = new Set<Registration<Member>>();
  #members: readonly Member[] = [];
  #due = false;

  /** `onError` gets the errors that observers throw. An observer that throws stays registered. */
  constructor(
    private readonly clock: Pick<Clock, "now">,
    private readonly onError: (error: unknown) => void,
    private readonly isParticipant: (member: Member) => boolean,
  ) {}

  get size(): number {
    return this.#registrations.size;
  }

  get busy(): boolean {
    return [...this.#registrations].some(({ busy }) => busy);
  }

  /**
   * Adds an observer. The returned function removes it. `participantsOnly` ignores changes of other members. With
   * `present` the observer first gets these members, or the next list if there are none yet.
   */
  observe(
    callback: Observer<Member>,
    participantsOnly: boolean,
    present?: readonly Member[],
  ): () => void {
    const participants = present === undefined ? this.#participants() : null;
    const registration = { callback, participantsOnly, participants, busy: false, behind: false };
    this.#registrations.add(registration);
    if (present !== undefined && present.length > 0) {
      this.#members = present;
      // A notification that is due makes the first call.
      if (!this.#due) void Promise.resolve().then(() => this.#call(registration));
    }
    return () => this.#registrations.delete(registration);
  }

  notify(members: readonly Member[]): void {
    this.#members = members;
    if (this.#due) return;
    this.#due = true;
    // Jest's fake timers hold back `queueMicrotask`.
    void Promise.resolve().then(() => {
      this.#due = false;
      for (const registration of this.#registrations) void this.#call(registration);
    });
  }

  async #call(registration: Registration<Member>): Promise<void> {
    registration.behind = true;
    if (registration.busy) return;
    while (registration.behind && this.#registrations.has(registration)) {
      registration.behind = false;
      if (!this.#concerns(registration)) return;
      registration.busy = true;
      const startedAt = this.clock.now();
      try {
        if ((await registration.callback(this.#members)) === false)
          this.#registrations.delete(registration);
      } catch (error) {
        this.onError(error);
      }
      registration.busy = false;
      this.durations.observe((this.clock.now() - startedAt) / 1e3);
    }
  }

  #concerns(registration: Registration<Member>): boolean {
    if (!registration.participantsOnly) return true;
    const participants = this.#participants();
    if (participants === registration.participants) return false;
    registration.participants = participants;
    return true;
  }

  #participants(): string {
    return this.#members
      .filter(this.isParticipant)
      .map(({ name, address }) => `${name} ${address}`)
      .join("\n");
  }
}
