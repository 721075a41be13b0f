import { errorFields } from "../../errors.ts";
import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import { askLeader, type LeaderAccess } from "../../leader/call-leader.ts";
import { Operation, sleep } from "../../runtime/operation.ts";

/** Milliseconds for which commits are collected for one report. */
const COLLECT_MS = 100;
const TIMEOUT_MS = 3_000;

/** Tells the leader that this node has committed due rows by itself. The leader's next poll would find them later. */
export class DueReporter {
  #hasNews = false;
  #isRunning = false;

  constructor(private readonly access: LeaderAccess) {}

  report(): void {
    this.#hasNews = true;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const { runtime, shutdown, logger } = this.access;
    this.#isRunning = true;
    while (this.#hasNews && !shutdown.aborted) {
      try {
        await sleep(runtime.clock, COLLECT_MS, shutdown);
        this.#hasNews = false;
        using operation = new Operation(runtime.clock, "report", {}, TIMEOUT_MS, shutdown);
        await askLeader(this.access, operation, LogService.method.reportDueRows, () => ({}));
      } catch (error) {
        logger.debug("cannot report keys with a lifetime to the leader", errorFields(error));
      }
    }
    this.#isRunning = false;
  }
}
