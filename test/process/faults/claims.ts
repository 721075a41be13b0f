// The claims that clients held, by the clients' own clocks. Imports nothing of src.

/** Moments by one monotonic clock, in milliseconds. */
export interface Claim {
  readonly name: string;
  /** Maximum number of concurrent holders. */
  readonly limit: number;
  readonly from: number;
  /** End of the claim. */
  readonly until: number;
}

/** Moments with too many holders. A claim that ends at a moment does not overlap one that begins then. */
export function overAdmissions(claims: readonly Claim[]): string[] {
  const violations: string[] = [];
  for (const [name, named] of Map.groupBy(claims, (claim) => claim.name)) {
    const changes = named
      .filter(({ from, until }) => until > from)
      .flatMap(({ from, until, limit }) => [
        { at: from, by: 1, limit },
        { at: until, by: -1, limit },
      ])
      .sort((a, b) => a.at - b.at || a.by - b.by);
    let holders = 0;
    for (const { at, by, limit } of changes) {
      holders += by;
      if (by > 0 && holders > limit) {
        violations.push(`${holders} hold ${name} of ${limit} at ${at.toFixed(1)} ms`);
      }
    }
  }
  return violations;
}
