import { Histogram } from "../../observe/call-counts.ts";
import type { Sample } from "../../observe/families.ts";
import type { StepKind } from "../../portable/actors/step-names.ts";

/** Upper bounds of the buckets in seconds. They are few, since each method has its own. */
const BOUNDS = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120] as const;
/** Maximum histograms with a name, for one prefix and for all. */
export const MAX_NAMED = { prefix: 64, all: 256 } as const;
/** Maximum prefixes with histograms of their own. */
export const MAX_PREFIXES = 64;
/** The label of everything beyond these limits. No method or alarm has this name. */
export const OTHER = "(other)";

interface PrefixDurations extends Readonly<Record<StepKind, Map<string, Histogram>>> {
  named: number;
}

/** The times of handlers by prefix, kind and name. Callers choose the names, so the histograms have limits. */
export class StepDurations {
  readonly #byPrefix = new Map<string, PrefixDurations>();
  #named = 0;

  /** `isKnown` is false if the service has refused the call, so a mistyped method takes no place from a real one. */
  histogramOf(prefix: string, kind: StepKind, name: string, isKnown: boolean): Histogram {
    const isListed = this.#byPrefix.size < MAX_PREFIXES || this.#byPrefix.has(prefix);
    const own = this.#byPrefix.getOrInsertComputed(isListed ? prefix : OTHER, noDurations);
    const found = own[kind].get(name);
    if (found !== undefined) return found;
    const isFull = own.named >= MAX_NAMED.prefix || this.#named >= MAX_NAMED.all;
    if (!isListed || !isKnown || isFull) return own[kind].getOrInsertComputed(OTHER, newHistogram);
    own.named++;
    this.#named++;
    return own[kind].getOrInsertComputed(name, newHistogram);
  }

  samples(): Sample[] {
    return [...this.#byPrefix].flatMap(([prefix, { named: _, ...byKind }]) =>
      Object.entries(byKind).flatMap(([kind, byName]) =>
        Array.from(byName, ([name, value]) => ({ labels: { prefix, kind, name }, value })),
      ),
    );
  }
}

function noDurations(): PrefixDurations {
  return {
    call: new Map(),
    alarm: new Map(),
    queued_call: new Map(),
    activity_end: new Map(),
    named: 0,
  };
}

function newHistogram(): Histogram {
  return new Histogram(BOUNDS);
}
