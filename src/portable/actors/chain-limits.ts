// The bounds of a chain, which nodes and clients share.

/** Maximum calls of a chain. */
export const MAX_CHAIN_CALLS = 256;
/** Bytes of messages after which the owner adds no call, and of replies and activities' inputs after which a process begins none. */
export const MAX_CHAIN_BYTES = 256 * 1024;
/** Milliseconds after the start of a chain's first handler in which a process begins further calls. */
export const MAX_CHAIN_MS = 20;
