import type { ErasedActor } from "../../api/actors.ts";

type ErasureResponse = { readonly [Field in keyof ErasedActor]?: ErasedActor[Field] | undefined };

/** The result of an erasure. During a rolling update the response may lack `found`, and the counts decide. */
export function erasedActorOf(response: ErasureResponse): ErasedActor {
  const { hadState = false, alarms = 0, ids = 0, queuedCalls = 0, activities = 0 } = response;
  const found = response.found === true || hadState || alarms + ids + queuedCalls > 0;
  return {
    found,
    hadState,
    alarms,
    ids,
    ...(queuedCalls > 0 && { queuedCalls }),
    ...(activities > 0 && { activities }),
  };
}
