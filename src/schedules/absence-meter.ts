import { RecentMap } from "../runtime/recent-map.ts";
import type { Address } from "../rpc/port.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Milliseconds without a declaration after which a stored expression is abandoned. They cover a client's reconnection. */
export const ABANDONED_AFTER_MS = 20_000;
/** Milliseconds for which one sample serves all callers. */
const SAMPLE_MS = 2_000;
const MAX_DECLARATIONS = 10_000;

/** The stored expression and zone of a schedule. */
export interface Declaration {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
}

interface AbsenceMeterOptions {
  readonly clock: Clock;
  readonly members: () => readonly Address[];
  /** Milliseconds since a process at the member has declared it; undefined if none has, and 0 without a response. */
  readonly ageAt: (member: Address, declaration: Declaration) => Promise<number | undefined>;
}

interface Sighting {
  /** The latest time at which a process may have declared it, by the monotonic clock. */
  seenAt: number;
  /** The member of that process. */
  member: Address | null;
  sampledAt: number;
  sampling: Promise<void> | null;
}

/** Measures for how long no process has declared an expression. One member does so for all, so the traffic is linear. */
export class AbsenceMeter {
  readonly #sightings = new RecentMap<string, Sighting>(MAX_DECLARATIONS);

  constructor(private readonly options: AbsenceMeterOptions) {}

  /** Counts from the first call at the earliest. Only a new sample gives `ABANDONED_AFTER_MS` or more. */
  async absentMs(declaration: Declaration): Promise<number> {
    const now = this.options.clock.now();
    const key = JSON.stringify([declaration.name, declaration.cron, declaration.timeZone]);
    const first = { seenAt: now, member: null, sampledAt: -Infinity, sampling: null };
    const sighting: Sighting = this.#sightings.get(key) ?? first;
    this.#sightings.set(key, sighting);
    if (now - sighting.sampledAt >= SAMPLE_MS || now - sighting.seenAt >= ABANDONED_AFTER_MS) {
      sighting.sampling ??= this.#sample(declaration, sighting).finally(() => {
        sighting.sampledAt = now;
        sighting.sampling = null;
      });
      await sighting.sampling;
    }
    return Math.max(0, now - sighting.seenAt);
  }

  /** Asks the member of the last sighting, and all members only if that one has no current declaration. */
  async #sample(declaration: Declaration, sighting: Sighting): Promise<void> {
    const { clock, members, ageAt } = this.options;
    const ask = async (member: Address) => {
      const ageMs = await ageAt(member, declaration);
      const seenAt = clock.now() - (ageMs ?? Infinity);
      if (seenAt >= sighting.seenAt) Object.assign(sighting, { seenAt, member });
      return ageMs;
    };
    const { member } = sighting;
    if (member !== null) {
      const ageMs = members().includes(member) ? await ask(member) : undefined;
      if (ageMs === 0) return;
      // The member has gone or forgotten, so the declaration may have lasted until now.
      if (ageMs === undefined) Object.assign(sighting, { seenAt: clock.now(), member: null });
    }
    await Promise.all([...new Set(members())].map(ask));
  }
}
