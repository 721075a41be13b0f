import { DuplicateLimit } from "./duplicate-limit.ts";

/** URLs of the nodes that a client may call, and the URL of the next call. */
export class NodeAddresses {
  #current = 0;
  /** URL of each node whose peer address is known. */
  readonly byNode = new Map<string, string>();
  readonly duplicateLimit = new DuplicateLimit();
  readonly #causes = new WeakSet<Error>();

  /** `urls`: HTTP listeners, at least one. `reconnect`: see `OpenHttp`; `fetch` has no such function. */
  constructor(
    readonly urls: readonly string[],
    readonly reconnect: (url: string, minIntervalMs?: number) => void = () => {},
  ) {}

  get current(): string {
    return this.urls[this.#current] as string;
  }

  /**
   * Moves from `url` to the next URL, unless another call has already done so. Each `cause` counts once: all items of a
   * broken feed share its error, and a slow consumer may get that when the address works again.
   */
  leave(url: string, cause?: Error): void {
    if (cause !== undefined) {
      if (this.#causes.has(cause)) return;
      this.#causes.add(cause);
    }
    if (url === this.current) this.#current = (this.#current + 1) % this.urls.length;
  }

  /** The URL that follows `url`. */
  after(url: string): string {
    const distinct = [...new Set(this.urls)];
    return distinct[(distinct.indexOf(url) + 1) % distinct.length] as string;
  }

  prefer(url: string): void {
    const index = this.urls.indexOf(url);
    if (index >= 0) this.#current = index;
  }
}
