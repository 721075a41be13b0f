/** Part of a limit that all shares compete for. The rest is for shares below their minimum. */
const CONTESTED = 0.9;
/** A share may hold at most this many times what is still free. One share so gets two thirds of the limit. */
const HELD_PER_FREE = 3;
/** The same for all shares of a service together. So a service gets 77 % of the limit, however many prefixes it has. */
const SERVICE_PER_FREE = 6;
/** The same if the share is below its minimum. So a service's hung prefixes leave a little to its other prefixes. */
const SERVICE_PER_FREE_FOR_MINIMUM = 12;
/** Part of a limit that each service may always hold. */
const MINIMUM = 1 / 200;

/** Whether a share that holds `held` of a limit may take more, while all shares together hold `total`. */
export function isWithinShare(held: number, total: number, limit: number): boolean {
  return held < MINIMUM * limit || held < HELD_PER_FREE * (CONTESTED * limit - total);
}

/** Names a share. */
export interface ShareName {
  /** The service that runs the prefix's handlers. */
  readonly service: string;
  /** A state prefix. */
  readonly prefix: string;
  /** The number of handlers that wait for the work. Each depth has its own share, so they cannot keep that work out. */
  readonly depth: number;
}

interface Sum {
  held: number;
}

/** What one prefix of a service holds at one depth. */
export class Share {
  held = 0;

  constructor(
    private readonly limit: () => number,
    private readonly all: Sum,
    private readonly service: Sum,
    private readonly serviceAtDepth: Sum,
  ) {}

  /** Whether the share may take more. A service that holds nothing may take any amount, so the largest call passes too. */
  mayTake(amount: number): boolean {
    const limit = this.limit();
    if (this.serviceAtDepth.held < MINIMUM * limit) return true;
    const free = CONTESTED * limit - this.all.held;
    const factor = this.held < MINIMUM * limit ? SERVICE_PER_FREE_FOR_MINIMUM : SERVICE_PER_FREE;
    return this.held < HELD_PER_FREE * free && this.service.held < factor * (free - amount);
  }

  /** Whether `add` has taken the service beyond the whole limit, or all services beyond twice the limit. */
  get isOverdrawn(): boolean {
    const limit = this.limit();
    return this.service.held > limit || this.all.held > 2 * limit;
  }

  /** Counts an amount, even beyond the limit. A negative amount releases it. */
  add(amount: number): void {
    this.held += amount;
    this.serviceAtDepth.held += amount;
    this.service.held += amount;
    this.all.held += amount;
  }
}

interface ServiceSums extends Sum {
  readonly byDepth: (Sum & { readonly byPrefix: Map<string, Share> })[];
}

/**
 * Divides a limit among services, and a service's part among its prefixes, as a switch divides its buffer among its ports:
 * each may hold a multiple of what is still free. No share is ever deleted, since a cluster has few prefixes.
 */
export class ServiceShares {
  readonly #all: Sum = { held: 0 };
  readonly #services = new Map<string, ServiceSums>();

  constructor(private readonly limit: () => number) {}

  get held(): number {
    return this.#all.held;
  }

  get({ service, prefix, depth }: ShareName): Share {
    const sums = this.#services.getOrInsertComputed(service, newServiceSums);
    sums.byDepth[depth] ??= { held: 0, byPrefix: new Map() };
    const atDepth = sums.byDepth[depth];
    let share = atDepth.byPrefix.get(prefix);
    if (share === undefined) {
      share = new Share(this.limit, this.#all, sums, atDepth);
      atDepth.byPrefix.set(prefix, share);
    }
    return share;
  }
}

function newServiceSums(): ServiceSums {
  return { held: 0, byDepth: [] };
}
