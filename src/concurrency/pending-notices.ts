/** Messages to other nodes that no caller waits for. A stopping node waits for them, since its exit would lose them. */
export class PendingNotices {
  readonly #pending = new Set<Promise<void>>();

  get all(): Promise<void>[] {
    return [...this.#pending];
  }

  /** `sending` must not reject. Resolves when it has ended. */
  add(sending: Promise<unknown>): Promise<void> {
    const notice = sending.then(() => {
      this.#pending.delete(notice);
    });
    this.#pending.add(notice);
    return notice;
  }
}
