/**
 * Timeout of one request that waits until a job is due, in milliseconds. Proxies end quiet requests after 30 s or more.
 */
export const POLL_TIMEOUT_MS = 25_000;
/** Milliseconds before a schedule sends a failed request again. */
export const RETRY_MS = 1_000;
/** Maximum schedules in one shared request: an `AwaitRuns` waits for them, and a `RenewRuns` renews their locks. */
export const MAX_SHARED = 250;
/** Milliseconds for which an idle schedule waits for others that can share its request. */
export const COLLECT_MS = 100;
