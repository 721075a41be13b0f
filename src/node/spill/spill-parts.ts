import { ClientMemory } from "../../concurrency/client-memory.ts";
import type { ScratchFiles } from "../../runtime/scratch.ts";
import { Spill } from "../../spill/spill.ts";
import { CallForwarder } from "../call-forwarder.ts";
import type { PartContext } from "../node-part.ts";
import { SpillCalls } from "./spill-calls.ts";

/** The spill stores, the parts that bring clients' calls to them, and the memory that the stores leave for clients. */
export interface NodeSpillParts {
  readonly forwarder: CallForwarder;
  readonly spill: Spill;
  readonly spillCalls: SpillCalls;
  readonly clientMemory: ClientMemory;
}

interface SpillPartsOptions extends PartContext {
  /** null: no disk. */
  readonly files: ScratchFiles | null;
  /** The container's memory limit; Infinity if it has none. */
  readonly containerBytes: number;
  readonly checkServing: () => void;
}

export function createSpillParts(options: SpillPartsOptions): NodeSpillParts {
  const { config, access, gossip, groups, add, files, containerBytes, checkServing } = options;
  const { runtime, logger, peers, self } = access;
  const { clock, random } = runtime;
  const forwarder = add(
    new CallForwarder({
      ...access,
      random,
      clock,
      others: () => groups.others(),
      livenessAt: (at) => gossip.livenessAt(at),
      checkServing,
    }),
  );
  const spill = add(
    new Spill({
      clock,
      logger,
      ...config.spill,
      newId: () => forwarder.newId(),
      passive: config.passive,
      files,
      cluster: {
        peers,
        self,
        incarnation: BigInt(config.incarnation),
        others: () => groups.spillHosts(),
        notices: gossip,
      },
    }),
  );
  add(spill.host);
  const memory = new ClientMemory(clock, logger, {
    containerBytes,
    spillBytes: spill.memory.limit,
  });
  const spillCalls = new SpillCalls({ clock, spill, forwarder, memory, maxCalls: config.maxCalls });
  return { forwarder, spill, spillCalls, clientMemory: memory };
}
