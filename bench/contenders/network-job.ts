/** The works of on-go/network. The callers of a step share one actor; otherwise each has its own key, lock or semaphore. */
export type NetworkWork =
  | "put"
  | "put after a pause"
  | "get"
  | "transaction"
  | "failed condition"
  | "repeated put"
  | "lock"
  | "release of a lock"
  | "lock and release"
  | "permit"
  | "release of a permit"
  | "permit and release"
  | "put until its watcher"
  | "publish until its subscriber"
  | "step"
  | "step that only reads"
  | "serve the leader"
  | "serve the actors";

/** The one argument of a driver of `bench network`, as JSON. */
export interface NetworkJob {
  /** `postgres` is bare-statement.ts. */
  readonly client: "hedgerow" | "etcd" | "postgres";
  readonly url: string;
  /** The member that has the watcher or subscriber. */
  readonly otherUrl?: string;
  readonly work: NetworkWork;
  readonly callers: number;
  /** The start of the job's names. */
  readonly prefix?: string;
}
