import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { ClientSpillStore } from "../../api/client-spill.ts";
import type { SpillLimits } from "../../api/spill.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { callOf } from "../cluster/client-keys.ts";
import { RemoteSpillStore, type SpillParts } from "./remote-spill-store.ts";

/** Opens spill stores. These are the only calls that send a store's name. The caller has checked all arguments. */
export class ClientSpills {
  constructor(private readonly parts: SpillParts) {}

  async open(name: string, given: SpillLimits = {}): Promise<ClientSpillStore> {
    const { memoryBytes, diskBytes, expiryMs } = given;
    const limits = {
      ...(memoryBytes !== undefined && { memoryBytes: BigInt(memoryBytes) }),
      ...(diskBytes !== undefined && { diskBytes: BigInt(diskBytes) }),
      ...(expiryMs !== undefined && { expiry: durationFromMs(expiryMs) }),
    };
    const { store } = await this.parts.calls.call("spillOpen", { name, limits });
    return new RemoteSpillStore(this.parts, store);
  }

  async find(nameOrHandle: string, options?: CallOptions): Promise<ClientSpillStore> {
    const { calls } = this.parts;
    const { store } = await calls.call("spillFind", { store: nameOrHandle }, callOf(options));
    return new RemoteSpillStore(this.parts, store);
  }
}
