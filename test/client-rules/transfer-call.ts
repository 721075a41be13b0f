// The calls of spill stores, streams and a broadcast's replies. README.md lists the words of a script under "Batches".

/** How the program reads. It yields each record or reply as a word, and a member's as "NODE: WORD" or "NODE fails: CODE". */
export interface Reading {
  /** Milliseconds for which it sleeps before it takes the first element, the second, and so on. */
  readonly pausesMs?: readonly number[];
  /** Number of elements after which it leaves the loop. */
  readonly takes?: number;
}

export interface Sending extends Reading {
  /** The script of the messages, which runs beside the loop over the replies. */
  readonly script: string;
  readonly metadata?: Readonly<Record<string, string>>;
}

export interface Members {
  readonly onlySendTo?: readonly string[];
  readonly skipSelf?: true;
}

/** The calls of a store and of a writer use the last one that was opened. */
export type TransferCall =
  /** Returns the handle. */
  | { readonly call: "spill"; readonly name: string; readonly expiryMs?: number }
  | { readonly call: "findSpill"; readonly name: string }
  | { readonly call: "writer" | "flush" | "closeWriter" | "closeStore" }
  /** Appends each word of the script. */
  | { readonly call: "append"; readonly script: string }
  /** Returns the number of records. */
  | { readonly call: "stats" }
  /** After an error with a range, the program notices "lost FROM to TO". */
  | (Reading & { readonly call: "records"; readonly start?: number })
  /** `broadcastReplies` reads the result of `broadcast`. */
  | (Reading & { readonly call: "broadcastStream" | "broadcastReplies" })
  | (Sending & { readonly call: "streamToLeader" })
  | (Sending & Members & { readonly call: "streamBroadcast" });
