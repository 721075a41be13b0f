// Needed for older releases, which drop the fields that they do not know when they forward a member's record: 0.1.0
// (3ca1cb9) drops `release`, all up to 0.1.0 drop `passive`, all before 0.5.0 drop `lacksProcess`, and
// all before 0.6.0 drop `handlers`.
import type { MemberRecord } from "./member.ts";

/** Adds the dropped fields from another record of the same process. Returns `record` itself if none is missing. */
export function withDroppedFields(record: MemberRecord, other: MemberRecord): MemberRecord {
  const { release = other.release, passive = other.passive } = record;
  // This field changes, so only a record of the same version has the dropped value.
  const { lacksProcess = other.version === record.version ? other.lacksProcess : undefined } =
    record;
  // A process only adds bits.
  const handlers = ((record.handlers ?? 0) | (other.handlers ?? 0)) >>> 0;
  const isComplete =
    handlers === (record.handlers ?? 0) &&
    release === record.release &&
    passive === record.passive &&
    lacksProcess === record.lacksProcess;
  if (isComplete) return record;
  return {
    ...record,
    release,
    ...(passive && { passive }),
    ...(lacksProcess && { lacksProcess }),
    ...(handlers !== 0 && { handlers }),
  };
}
