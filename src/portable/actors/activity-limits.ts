// The limits and defaults of activities, which nodes and clients share.

/** Maximum bytes of the JSON of an input, and of a result. */
export const MAX_ACTIVITY_BYTES = 64 * 1024;
/** The code of the rejection that replaces a result which cannot be stored. A retry would only repeat the work. */
export const RESULT_TOO_LARGE = "hedgerow.result_too_large";
/** Maximum unfinished activities of one actor. */
export const MAX_ACTOR_ACTIVITIES = 1_000;
/** Maximum bytes of all inputs of one step. They share a message and a commit with the state. */
export const MAX_STEP_INPUT_BYTES = 2 * 1024 * 1024;
/** Maximum names that one kind of actor declares. */
export const MAX_ACTIVITY_NAMES = 64;
export const DEFAULT_ACTIVITY_TIMEOUT_MS = 600_000;
export const MAX_ACTIVITY_TIMEOUT_MS = 86_400_000;
/** Default of the attempts of one name that run at once in a process. */
export const DEFAULT_MAX_CONCURRENT_ACTIVITIES = 100;
export const MAX_CONCURRENT_ACTIVITIES = 100_000;
/** Default of the time that a closing process gives its running attempts. Kubernetes kills a pod after 30 s. */
export const DEFAULT_ACTIVITY_GRACE_MS = 20_000;
export const MAX_ACTIVITY_GRACE_MS = 86_400_000;
/** Maximum wait of `AcquireActivities`. */
export const MAX_ACTIVITY_WAIT_MS = 5_000;
/** Maximum attempts in a response of `AcquireActivities`, and in a request of `FinishActivities`. */
export const MAX_ATTEMPTS_PER_CALL = 256;
/** Maximum `failed_sequences` of `AcquireActivities`. */
export const MAX_FAILED_SEQUENCES = 64;
/** Maximum `offers` of `AcquireActivities`. */
export const MAX_ACTIVITY_OFFERS = 4_096;

/** Prefix of the attempts' locks. The state prefix and the activity's id follow. */
export const ACTIVITY_LOCKS = "hedgerow/activity/";

/** Names an attempt in `AcquireActivitiesResponse.canceled`. */
export function attemptNameOf(token: string, id: string): string {
  return `${token} ${id}`;
}

export function isActivityId(id: string): boolean {
  return /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(id);
}
