// The rules of time zones are those of the ICU library inside Bun, whatever the system has. Bun does not report their
// version.

/** Milliseconds by which two releases of Bun may disagree about a local time, if the zone's rules have changed. */
export const ZONE_SHIFT_MS = 3_600_000;

/** The release of the IANA time zone database with which Bun's rules were compared to make CHANGED_ZONES. */
const TZDATA = "tzdata 2026f";
const PROBE_MS = Date.UTC(2027, 0, 15);
/**
 * The zones whose rules differ between tzdata 2026a, which Bun 1.4 contains, and TZDATA. Each value is the zone's UTC
 * offset at PROBE_MS by the newer rules. A Bun that computes another offset has outdated rules.
 */
const CHANGED_ZONES: Readonly<Record<string, string>> = {
  "Africa/Casablanca": "+00:00",
  "Africa/El_Aaiun": "+00:00",
  "America/Edmonton": "-06:00",
  "America/Havana": "-04:00",
  "America/Inuvik": "-06:00",
  "America/Rainy_River": "-05:00",
  "America/Vancouver": "-07:00",
  "America/Winnipeg": "-05:00",
  "America/Yellowknife": "-06:00",
  "Canada/Central": "-05:00",
  "Canada/Mountain": "-06:00",
  "Canada/Pacific": "-07:00",
  Cuba: "-04:00",
};

/** A warning if this Bun's rules for the zone are known to be outdated; else null. */
export function outdatedZoneWarning(zone: string): string | null {
  const name = changedZone(zone);
  if (name === undefined || !isOutdated(name)) return null;
  const problem = `Bun ${Bun.version} has older rules for ${name} than ${TZDATA}, so times may be an hour off`;
  return `${problem}: use a newer Bun, or give the times in UTC`;
}

/** Returns a line that says where this process's zone rules come from, and for which zones they are outdated. */
export function describeZoneRules(): string {
  const outdated = Object.keys(CHANGED_ZONES).filter(isOutdated).join(", ") || "no zone";
  const origin = `rules of Bun ${Bun.version} (ICU ${process.versions.icu}), not of the system`;
  return `${origin}; known to differ from ${TZDATA} in ${outdated}`;
}

function changedZone(zone: string): string | undefined {
  return Object.keys(CHANGED_ZONES).find((name) => name.toLowerCase() === zone.toLowerCase());
}

function isOutdated(zone: string): boolean {
  const { offset } = Temporal.Instant.fromEpochMilliseconds(PROBE_MS).toZonedDateTimeISO(zone);
  return offset !== CHANGED_ZONES[zone];
}
