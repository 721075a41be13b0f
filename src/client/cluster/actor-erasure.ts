import type { ErasedActor } from "../../api/actors.ts";
import { HedgerowError } from "../../errors.ts";
import { erasedActorOf } from "../../portable/erased-actor.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { ProtocolClient } from "../api.ts";
import { callOf } from "./client-keys.ts";

/** Implements `ActorEraser.eraseActor`. The caller has checked the kinds of all arguments. */
export async function eraseActor(
  client: ProtocolClient,
  request: { readonly key: string; readonly callers: string | undefined },
  options?: CallOptions,
): Promise<ErasedActor> {
  try {
    return erasedActorOf(await client.eraseActor(request, callOf(options)));
  } catch (cause) {
    if (!isUnknownMethod(cause)) throw cause;
    const problem = "eraseActor: the node is of an older release";
    const fix = "update the nodes to 0.9.0 or later";
    throw new HedgerowError("not_supported", `${problem}: ${fix}`, { cause });
  }
}
