import { HedgerowError } from "../../errors.ts";
import type { CountActivitiesResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkAlarmPrefix } from "../alarms/check-alarm-prefix.ts";
import type { HedgerowClient } from "../client.ts";
import { checkWholePrefix } from "../whole-prefix.ts";

/** Like `countActivities`, for a command that also works without a leader and beside 0.11.0. null: no counts. */
export async function tryCountActivities(
  client: Pick<HedgerowClient, "countActivities">,
  call?: { readonly timeoutMs: number },
): Promise<CountActivitiesResponse | null> {
  try {
    return await client.countActivities({}, call);
  } catch (error) {
    if (!HedgerowError.is(error) || error.code === "canceled") throw error;
    return null;
  }
}

/**
 * Throws `not_found` for a prefix that no actor can have. With `isPartial: false` it also throws for a prefix that ends
 * within a name. A scope cannot read the state prefixes, so the node checks its prefix.
 */
export async function checkActivityPrefix(
  client: HedgerowClient,
  prefix: string,
  { isPartial }: { readonly isPartial: boolean },
): Promise<void> {
  const known = await client.statePrefixes({}).catch((error: unknown) => {
    if (HedgerowError.is(error, "forbidden")) return null;
    throw error;
  });
  if (known === null) return;
  checkAlarmPrefix(prefix, known.prefixes);
  if (!known.prefixes.includes(prefix)) checkWholePrefix(prefix, isPartial);
}
