import type { AttachMode } from "../../attach/attach-server.ts";
import { usageError } from "../../errors.ts";
import type { ClientListeners } from "../../http/client-listeners.ts";
import type { Core, NodeDependencies } from "../../node/core.ts";
import { NO_STORE } from "../../store/open.ts";
import { flagName } from "../flag.ts";
import type { ServeConfig } from "../flags.ts";

/** Loads the part that serves attached processes; undefined without `--attach`. Throws `invalid_argument`. */
export async function loadAttachServer(
  config: ServeConfig,
  mode: AttachMode,
): Promise<NodeDependencies["createAttachServer"]> {
  if (!config.attach) return undefined;
  refuseExcludedFlags(config);
  refuseWorkersWithoutStore(config);
  if (config.workers) {
    const { WorkerServer } = await import("../../actors/workers/worker-server.ts");
    return (node, runtime) => new WorkerServer(node, runtime, mode);
  }
  const { AttachServer } = await import("../../attach/attach-server.ts");
  return (node, runtime) => new AttachServer(node, runtime, mode);
}

/** Serves only the attached processes of a stopping node, until they have let go of their grants and messages. */
export async function awaitAttachedProcesses(
  { attachServer }: Core,
  listeners: ClientListeners,
): Promise<void> {
  if (attachServer === null) return;
  listeners.dismissOtherClients();
  await attachServer.release().catch(() => {}); // the node's stop reports failures
}

/** Throws `invalid_argument`. The node's own error would name the shards, which `--workers` only implies. */
export function refuseWorkersWithoutStore(flags: {
  readonly workers: boolean;
  readonly store: string | null;
}): void {
  if (flags.workers && flags.store === NO_STORE)
    throw usageError(
      "--workers needs a database for its actors: give one in place of --store none",
    );
}

function refuseExcludedFlags(config: ServeConfig): void {
  const { onSend, onBroadcast, onKey, route, passive } = config;
  const flag = config.workers ? "--workers" : "--attach";
  if (passive) {
    throw usageError(
      `${flag} excludes --passive, whose node neither leads nor owns: give only one`,
    );
  }
  for (const [key, value] of Object.entries({ onSend, onBroadcast, onKey, route })) {
    if (value === null) continue;
    const problem = `${flag} excludes ${flagName(key)}, since the attached process does that work`;
    throw usageError(`${problem}: give only one`);
  }
}
