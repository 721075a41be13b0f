import type { Owners } from "../owners/owners.ts";
import type { WorkerDirectory } from "./worker-directory.ts";

interface WorkerPlacementOptions {
  readonly self: string;
  readonly owners: Pick<Owners, "setEndpoint">;
  readonly directory: WorkerDirectory;
}

/** Lets this node own keys once it has seen a worker. So new nodes take no keys from sidecars before that. */
export class WorkerPlacement {
  constructor({ self, owners, directory }: WorkerPlacementOptions) {
    const unobserve = directory.observe(() => {
      if (directory.count === 0) return;
      unobserve();
      void owners.setEndpoint(self);
    });
  }
}
