import { join } from "node:path";
import type { StreamHandler } from "../../../../../src/api/messages.ts";
import { Hedgerow } from "../../../../../src/hedgerow.ts";
import { createClientApi } from "../../../../../src/http/api/client-api.ts";
import { memoryNetwork } from "../../../../../src/peers/memory-network.ts";
import type { Clock } from "../../../../../src/runtime/runtime.ts";
import { systemClock } from "../../../../../src/runtime/system.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { StallingClient } from "../../../../kit/http/stalling-client.ts";
import { RecordingLogger } from "../../../../kit/rpc/nodes.ts";
import { STALL_PROOF } from "../../../../kit/started.ts";
import { until } from "../../../../kit/wait.ts";
import { ClientListeners } from "../../client-listeners.ts";

export const MIB = 2 ** 20;
export const REFUSAL = "16 MiB of its container's memory limit of 160 MiB: raise that limit";

/** A node with a memory limit of 160 MiB. */
export async function startSmallNode(clock: Clock = systemClock(), onStream?: StreamHandler) {
  const logger = new RecordingLogger();
  const store = `sqlite:${join(await testFolder(), "hedgerow.db")}`;
  const options = {
    store,
    logger,
    network: memoryNetwork(),
    memoryLimit: 160 * MIB,
    spillMemory: 32 * MIB,
    onStream,
  };
  const node = await Hedgerow.start({ ...STALL_PROOF, ...options, address: "a:1" });
  atEnd(() => node.stop());
  await until("the node leads", () => node.isLeader);
  const api = createClientApi(node, clock, undefined, node.core);
  const listeners = await ClientListeners.open(node, { api });
  atEnd(() => listeners[Symbol.asyncDispose]());
  const clients = new DisposableStack();
  atEnd(() => clients.dispose());
  const memory = node.core.clientMemory;
  return {
    node,
    logger,
    listeners,
    memory,
    connect: (): StallingClient => clients.use(new StallingClient(listeners.http.url)),
    async leaveAndExpectNoBytes(): Promise<void> {
      clients.dispose();
      await until("all bytes are released", () =>
        Object.values(memory.used).every((bytes) => bytes === 0),
      );
    },
  };
}
