// What an owner and the drainer tell each other. inbox.proto explains the fields.

/**
 * A sweep reads its next page for an owner at which fewer than `low` swept keys wait. Owners with fewer than `high`
 * get their keys of that page too. So owners of a similar speed stay together, and each page is read once.
 */
export const SWEPT_KEYS = { low: 1_000, high: 8_000 } as const;
/** Milliseconds after which the drainer responds although it has no keys. */
export const HOLD_MS = 3_000;
/** Milliseconds after which an owner gives a request up, and the drainer an owner that has sent none. */
export const SILENCE_MS = 5_000;

export interface PrefixDemand {
  readonly prefix: string;
  readonly sweptKeys: number;
  readonly sweepRequests: number;
}

export interface KeyRequest {
  readonly owner: string;
  readonly session: string;
  readonly prefixes: PrefixDemand[];
}

export interface NamedKeys {
  readonly prefix: string;
  readonly fresh: string[];
  readonly bulk: string[];
  readonly swept: { readonly key: string; readonly dueInMs: number; readonly cause: number }[];
}
