export type ClaimKind = "lock" | "permit" | "job";

/** Milliseconds that a node grants by default. */
export const LEASE_MS: Readonly<Record<ClaimKind, number>> = {
  lock: 8_900,
  permit: 8_000,
  job: 8_000,
};

/**
 * The leases that all fake nodes share. Each claim has a name of its own. A lease ends as soon as its holder may no
 * longer rely on it, so it lacks the margin of a real one.
 */
export class LeaseStore {
  readonly #leases = new Map<string, { readonly grant: string; endsAtMs: number }>();

  /** `grant` identifies the holder: the token of a lock or job, or the `hold` of a permit. */
  acquire(kind: ClaimKind, name: string, grant: string, nowMs: number): void {
    if (this.has(name)) throw new Error(`${name} is acquired again`);
    this.#leases.set(name, { grant, endsAtMs: nowMs + LEASE_MS[kind] });
  }

  renew(kind: ClaimKind, name: string, grant: string, nowMs: number): void {
    const lease = this.#leases.get(name);
    if (lease?.grant !== grant) throw new Error(`${name} is renewed without its grant`);
    if (lease.endsAtMs < nowMs) throw expiryError(name, lease.endsAtMs);
    lease.endsAtMs = nowMs + LEASE_MS[kind];
  }

  has(name: string): boolean {
    return this.#leases.has(name);
  }

  /** Throws if a lease has ended. */
  expectAllHeld(nowMs: number): void {
    for (const [name, { endsAtMs }] of this.#leases)
      if (endsAtMs < nowMs) throw expiryError(name, endsAtMs);
  }
}

function expiryError(name: string, atMs: number): Error {
  return new Error(`a claim is lost: ${name} has expired in the store at ${atMs.toFixed(0)} ms`);
}
