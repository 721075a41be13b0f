import { messageOf } from "../errors.ts";
import { BroadcastService } from "../gen/hedgerow/v1/broadcasts_pb.ts";
import type { LeaderAccess } from "../leader/call-leader.ts";
import { type PeerRoute, serve } from "../rpc/port.ts";
import { sleep } from "../runtime/operation.ts";

const ATTEMPTS = 5;
const ATTEMPT_MS = 2_000;
const PAUSE_MS = 500;

const { reportGap } = BroadcastService.method;

export interface GapReporterOptions extends Pick<
  LeaderAccess,
  "runtime" | "peers" | "logger" | "self" | "shutdown"
> {
  /** Addresses of all members, including this node. */
  readonly members: () => readonly string[];
  /** Called when a broadcast may have missed this node's handler. */
  readonly onBroadcastDropped?: (() => void) | undefined;
}

/**
 * Notifies each joining member that it may have missed this node's broadcasts. Only the sender knows that: a member that
 * has refuted a suspicion does not learn which nodes have declared it dead before the refutation reached them.
 */
export class GapReporter {
  readonly route: PeerRoute = serve(reportGap, async () => {
    this.options.onBroadcastDropped?.();
    return {};
  });
  #hasBroadcast = false;

  constructor(private readonly options: GapReporterOptions) {}

  onBroadcast(): void {
    this.#hasBroadcast = true;
  }

  /** Never rejects. */
  async onMemberJoined(address: string): Promise<void> {
    const { runtime, peers, logger, members, self, shutdown } = this.options;
    if (!this.#hasBroadcast || address === self) return;
    for (let i = 0; i < ATTEMPTS && !shutdown.aborted && members().includes(address); i++) {
      try {
        await peers.unary(address, reportGap, {}, { timeoutMs: ATTEMPT_MS });
        return;
      } catch (error) {
        logger.debug("gap not reported", { member: address, error: messageOf(error) });
        await sleep(runtime.clock, PAUSE_MS, shutdown).catch(() => {}); // a stop ends the loop
      }
    }
  }
}
