import type { Election } from "../../leader/election.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Owners } from "../../owners/owners.ts";
import type { Participant, SeenSession } from "../../owners/participants.ts";
import type { WorkerSessions } from "../../owners/shard-holder.ts";
import type { WorkerDirectory } from "./worker-directory.ts";

/**
 * The number of heartbeats in which another node must serve, while this node reaches no worker. The first two may both
 * have been sent before this node lost its last worker. The third proves that the other node's worker is another one.
 */
const PROVING_HEARTBEATS = 3;

interface WorkerPlacementOptions extends Pick<WorkerSessions, "renewEveryMs" | "onClaimsEnded"> {
  readonly self: string;
  readonly logger: Logger;
  readonly owners: Pick<Owners, "setEndpoint" | "participants" | "shardHolder">;
  readonly election: Pick<Election, "yieldTo"> | null;
  readonly directory: Pick<WorkerDirectory, "count" | "groups" | "observe">;
}

/** A node that owns keys and can run their steps, with the number of its heartbeats that have said so in a row. */
interface ServingNode extends SeenSession {
  readonly heartbeats: number;
}

/**
 * Decides whether this node owns keys. It does from its first sight of a worker, until it reaches no worker while
 * another node can run steps. It then also leaves the leadership to that node, if the node asks for it: DESIGN.md.
 */
export class WorkerPlacement {
  #ownsKeys = false;
  /** Empty while this node reaches a worker. */
  #serving: readonly ServingNode[] = [];

  constructor(private readonly options: WorkerPlacementOptions) {
    const { self, owners, election, directory, renewEveryMs, onClaimsEnded } = options;
    owners.shardHolder.markAsHome({
      renewEveryMs,
      onClaimsEnded,
      hasWorker: () => directory.groups.some(({ home }) => home === self),
      onSessions: (others) => this.#onSessions(others),
    });
    election?.yieldTo((asker) => this.#proven.some(({ address }) => address === asker));
    directory.observe(() => this.#review());
  }

  /** A node that owns keys, and runs without `--workers`; undefined if there is none. */
  get sidecar(): Participant | undefined {
    return this.options.owners.participants.find(({ hasWorker }) => hasWorker === undefined);
  }

  get #proven(): ServingNode[] {
    return this.#serving.filter(({ heartbeats }) => heartbeats >= PROVING_HEARTBEATS);
  }

  #onSessions(others: readonly SeenSession[]): void {
    this.#serving = others.filter(isServing).map((session) => {
      const last = this.#serving.find(
        (each) => each.address === session.address && each.incarnation === session.incarnation,
      );
      const isNew = last?.heartbeatId !== session.heartbeatId;
      return { ...session, heartbeats: (last?.heartbeats ?? 0) + Number(isNew) };
    });
    this.#review();
  }

  #review(): void {
    const { self, logger, owners, directory } = this.options;
    if (directory.count > 0) {
      this.#serving = [];
      if (!this.#ownsKeys) void owners.setEndpoint(self);
      this.#ownsKeys = true;
      return;
    }
    const [proven] = this.#proven;
    // A node without `--workers` shares no worker with this one, so its session needs no proof.
    const successor = proven ?? this.sidecar;
    if (this.#ownsKeys && successor !== undefined) {
      const message = "this node reaches no worker, so it leaves its keys to a node with a service";
      logger.info(message, { node: successor.address });
      this.#ownsKeys = false;
      void owners.setEndpoint(null);
    }
    // A node that reaches this one would have shown its worker, or asked for the shards by now.
    if (proven !== undefined && owners.shardHolder.claims().length > 0)
      owners.shardHolder.abandonShards();
  }
}

function isServing({ endpoint, hasWorker }: Participant): boolean {
  return endpoint !== null && hasWorker !== false;
}
