import { RecentMap } from "../runtime/recent-map.ts";
import type { Address } from "../rpc/port.ts";
import type { Clock } from "../runtime/runtime.ts";

/**
 * A schedule's stored cron expression counts as abandoned once no process has offered to run the job by it for this
 * many milliseconds. A process with another expression may then replace it. The time is long enough for a client to
 * reconnect, so a lost connection changes no schedule.
 */
export const ABANDONED_AFTER_MS = 20_000;
/** Milliseconds for which the members' responses about an expression are reused. */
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
  /**
   * Asks a member how many milliseconds ago its program or one of its clients last declared the expression. Resolves
   * to undefined if none has, and to 0 if the member does not respond.
   */
  readonly ageAt: (member: Address, declaration: Declaration) => Promise<number | undefined>;
}

/** What the meter has learned of one expression from the members. */
interface Sighting {
  /** The latest time at which a process may have declared the expression, by the monotonic clock. */
  seenAt: number;
  /** The member that reported `seenAt`; null if that time is only assumed. */
  member: Address | null;
  sampledAt: number;
  sampling: Promise<void> | null;
}

/**
 * Measures for how long no process has declared a cron expression. All nodes use the meter of the member whose address
 * sorts first. Otherwise each node would have to ask every other node.
 */
export class AbsenceMeter {
  readonly #sightings = new RecentMap<string, Sighting>(MAX_DECLARATIONS);

  constructor(private readonly options: AbsenceMeterOptions) {}

  /**
   * Returns the milliseconds since a process last declared the expression. The meter knows nothing of the time before
   * it was first asked about the expression, so it counts at most from then. A result of `ABANDONED_AFTER_MS` or more
   * never comes from the cache: the members are asked again first.
   */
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

  /**
   * Updates `sighting`. First asks the member that last reported the expression. If no process declares it there now,
   * asks all members.
   */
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
      // The member has left, or no longer remembers the declaration. So the declaration may have lasted until now.
      if (ageMs === undefined) Object.assign(sighting, { seenAt: clock.now(), member: null });
    }
    await Promise.all([...new Set(members())].map(ask));
  }
}
