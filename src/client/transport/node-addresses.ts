/** URLs of the nodes that a client may call, and the URL of the next call. */
export class NodeAddresses {
  #current = 0;
  /** URL of each node whose peer address is known. */
  readonly byNode = new Map<string, string>();

  /** `urls`: HTTP listeners, at least one. */
  constructor(readonly urls: readonly string[]) {}

  get current(): string {
    return this.urls[this.#current] as string;
  }

  /** Moves from `url` to the next URL, unless another call has already done so. */
  leave(url: string): void {
    if (url === this.current) this.#current = (this.#current + 1) % this.urls.length;
  }

  prefer(url: string): void {
    const index = this.urls.indexOf(url);
    if (index >= 0) this.#current = index;
  }
}
