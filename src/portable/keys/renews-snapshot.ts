/** Marks the options of a `list` or `scan` that continues in a new snapshot: see `ListRequest.renew_snapshot`. */
export const RENEWS_SNAPSHOT = Symbol("renewsSnapshot");

export interface SnapshotRenewal {
  readonly [RENEWS_SNAPSHOT]?: boolean | undefined;
}
