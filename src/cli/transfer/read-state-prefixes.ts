import { UnknownMethod } from "../../client/transport/connection.ts";
import { HedgerowError } from "../../errors.ts";
import type { HedgerowClient } from "../client.ts";

/** The cluster's state prefixes; null if the node has an older release, while other members may know some. */
export async function readStatePrefixes(client: HedgerowClient): Promise<readonly string[] | null> {
  try {
    return (await client.statePrefixes({})).prefixes;
  } catch (error) {
    if (HedgerowError.is(error) && error.cause instanceof UnknownMethod) return null;
    throw error;
  }
}
