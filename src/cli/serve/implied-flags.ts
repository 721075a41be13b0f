import type { AttachMode } from "../../attach/attach-server.ts";
import { DEFAULT_SHARDS } from "../../owners/sharding.ts";
import type { ServeConfig } from "../flags.ts";

type Flags = Pick<ServeConfig, "attach" | "shards" | "statePrefix"> &
  Partial<Pick<ServeConfig, "onSend" | "onBroadcast" | "onKey" | "route" | "passive" | "workers">>;

interface Circumstances {
  /** Whether `dev` or `test-node` deletes the store at its end. */
  readonly isStoreTemporary: boolean;
  /** Whether a variable sets `--attach`, perhaps to false. */
  readonly isAttachSet?: boolean;
}

/**
 * The values of `--attach` and `--shards` that the other flags imply, and how the node treats attached processes. Flags
 * that 0.11.0 accepts without them imply nothing, except on a temporary store.
 *
 * With state prefixes or `--workers`, `shards` stays null, since the node then reads the number from its store.
 */
export function impliedFlags(
  flags: Flags,
  { isStoreTemporary, isAttachSet = false }: Circumstances,
): Pick<ServeConfig, "attach" | "shards"> & { readonly attachMode: AttachMode } {
  const { attach, shards, statePrefix, onSend, onBroadcast, onKey, route, passive } = flags;
  const hasPrefixes = statePrefix.length > 0;
  const attachMode = { isOptional: false, addsPrefixes: isStoreTemporary && !hasPrefixes };
  if (flags.workers) return { attach: true, shards, attachMode };
  const excludesAttach = [onSend, onBroadcast, onKey, route, passive].some(Boolean);
  const isOpen = !attach && !isAttachSet && !excludesAttach && shards === null;
  if (isOpen && hasPrefixes) return { attach: true, shards, attachMode };
  if (!isOpen || !isStoreTemporary) return { attach, shards, attachMode };
  return { attach: true, shards: DEFAULT_SHARDS, attachMode: { ...attachMode, isOptional: true } };
}

/** Whether the flags give each key an owner. */
export function haveKeysOwners({ shards, statePrefix, workers }: Flags): boolean {
  return shards !== null || workers === true || statePrefix.length > 0;
}
