import { diffArrays } from "diff/lib/diff/array.js";

// The time of the library's search grows with the square of the change. So a large change is divided into small ones.

/** Maximum removed and added items for which one search looks. */
const MAX_EDITS = 200;
/** Limits the work for two lists to about a second. What is left then counts as replaced. */
const MAX_STEPS = 30_000_000;

/** Consecutive items that are kept, removed or added. */
export interface DiffRun {
  readonly sign: " " | "-" | "+";
  readonly items: string[];
}

/** The positions of one item in two lists. */
type Match = readonly [number, number];

/** Turns `before` into `after`. Between two kept runs, the removed run precedes the added one. A small change is minimal. */
export function compareLists(before: readonly string[], after: readonly string[]): DiffRun[] {
  const comparison = new Comparison();
  comparison.compare(before, after);
  return comparison.runs;
}

class Comparison {
  readonly runs: DiffRun[] = [];
  #stepsLeft = MAX_STEPS;

  compare(before: readonly string[], after: readonly string[]): void {
    const shorter = Math.min(before.length, after.length);
    let [head, tail] = [0, 0];
    while (head < shorter && before[head] === after[head]) head++;
    while (tail < shorter - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
    this.#add(" ", before.slice(0, head));
    this.#search(before.slice(head, before.length - tail), after.slice(head, after.length - tail));
    this.#add(" ", before.slice(before.length - tail));
  }

  #search(before: string[], after: string[]): void {
    if (this.#stepsLeft <= 0 || new Set(before).isDisjointFrom(new Set(after))) {
      this.#add("-", before);
      this.#add("+", after);
      return;
    }
    const length = before.length + after.length;
    const changes = diffArrays(before, after, { maxEditLength: MAX_EDITS });
    this.#stepsLeft -= length + Math.min(MAX_EDITS, changes?.length ?? MAX_EDITS) ** 2;
    if (changes === undefined) this.#divide(before, after);
    for (const { added, removed, value } of changes ?? [])
      this.#add(added ? "+" : removed ? "-" : " ", value);
  }

  /** Compares the parts between the items that occur once in each list, as patience diff does, or else the halves. */
  #divide(before: readonly string[], after: readonly string[]): void {
    const unique = longestOrdered(uniqueMatches(before, after));
    const cuts: Match[] = unique.length > 0 ? unique : [[before.length >> 1, after.length >> 1]];
    let [i, j] = [0, 0];
    for (const [x, y] of [...cuts, [before.length, after.length] as const]) {
      this.compare(before.slice(i, x), after.slice(j, y));
      [i, j] = [x, y];
    }
  }

  #add(sign: DiffRun["sign"], items: readonly string[]): void {
    if (items.length === 0) return;
    const { runs } = this;
    const added = sign === "-" && runs.at(-1)?.sign === "+" ? runs.pop() : undefined;
    const last = runs.at(-1);
    if (last?.sign !== sign) runs.push({ sign, items: [...items] });
    else for (const item of items) last.items.push(item);
    if (added !== undefined) runs.push(added);
  }
}

/** The items that occur once in each list, in the order of `before`. */
function uniqueMatches(before: readonly string[], after: readonly string[]): Match[] {
  const positionsIn = (list: readonly string[]): Map<string, number> => {
    const positions = new Map<string, number>();
    for (const [i, item] of list.entries()) positions.set(item, positions.has(item) ? -1 : i);
    return positions;
  };
  const inAfter = positionsIn(after);
  const matches = [...positionsIn(before)].map(([item, x]): Match => [x, inAfter.get(item) ?? -1]);
  return matches.filter(([x, y]) => x >= 0 && y >= 0);
}

/** A longest subsequence of the matches whose second positions increase. */
function longestOrdered(matches: readonly Match[]): Match[] {
  interface Chain {
    readonly match: Match;
    readonly previous: Chain | undefined;
  }
  /** For each length, the chain that ends first. */
  const chains: Chain[] = [];
  for (const match of matches) {
    let [low, high] = [0, chains.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((chains[middle]?.match[1] ?? 0) < match[1]) low = middle + 1;
      else high = middle;
    }
    chains[low] = { match, previous: chains[low - 1] };
  }
  const ordered: Match[] = [];
  for (let chain = chains.at(-1); chain !== undefined; chain = chain.previous)
    ordered.push(chain.match);
  return ordered.reverse();
}
