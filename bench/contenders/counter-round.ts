// The callers of `bench actors` print `{}` when they are ready. For each line with a CounterRound on stdin they print a Sample.
// They fail unless the replies of each counter's changes are consecutive numbers.

export interface CounterRound {
  /** The counters are named by this text and a number. */
  readonly name: string;
  readonly keys: number;
  readonly callers: number;
  readonly seconds: number;
  /** Whether each call has a new id. */
  readonly hasIds?: boolean;
  // Only Hedgerow's callers in Node know the other fields.
  /** Default: pure. */
  readonly actor?: "pure" | "plain";
  /** Default: add. */
  readonly method?: "add" | "addLarge" | "addSlowly" | "read" | "reject";
  /** If given, calls start at this rate in an open loop, and one more caller times the calls of another key. */
  readonly offeredPerSecond?: number;
}
