/** The state of a node's client tokens, for its metrics and for `hedgerow doctor`. The client listeners keep it current. */
export interface TokenReport {
  /** Why the token file is invalid; null if it is valid. */
  readonly problem: string | null;
  /** The listed scopes by name, each with the number of its refused calls and feed items. */
  readonly scopeRefusals: ReadonlyMap<string, number>;
}

/** The tokens of a node's listeners, as far as the node itself needs them. */
export interface TokenSource {
  readonly report: TokenReport;
  onChange(changed: () => void): () => void;
}

/** The report of a node that requires no tokens. */
export const NO_TOKENS: TokenReport = { problem: null, scopeRefusals: new Map() };
