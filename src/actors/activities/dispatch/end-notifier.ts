import { ActivityService } from "../../../gen/hedgerow/v1/activities_pb.ts";
import { errorFields } from "../../../errors.ts";
import { callNode, type LeaderAccess } from "../../../leader/call-leader.ts";
import type { Owners } from "../../../owners/owners.ts";
import { sleep } from "../../../runtime/operation.ts";
import type { ActivityTable } from "./activity-table.ts";
import type { ActivityQueue, TrackedActivity } from "./tracked-activity.ts";

/** Maximum open notices of one name. */
const MAX_NOTICES = 128;
const CALL_TIMEOUT_MS = 3_000;
/** Milliseconds for which a refused notice stays open. So a service that is down costs 256 notices a second for each name. */
const REFUSED_MS = 500;
/** Milliseconds after which an accepted notice is repeated, unless the row has changed. */
const REPEAT_MS = 1_000;

export interface EndNotifierOptions extends Pick<
  LeaderAccess,
  "runtime" | "logger" | "peers" | "self" | "routes"
> {
  /** null if keys have no owners. */
  readonly owners: Pick<Owners, "ownerOf"> | null;
  readonly table: ActivityTable;
  readonly signal: AbortSignal;
}

/** Notifies the owners of the activities whose `done` or `failed` is due. A notice needs no fence, so a former leader does no harm. */
export class EndNotifier {
  /** For each key with an open notice, its further due activities. They would only wait for the key's turn. */
  readonly #behind = new Map<string, TrackedActivity[]>();

  constructor(private readonly options: EndNotifierOptions) {}

  /** Sends as many of the queue's notices as its limit allows. */
  notify(queue: ActivityQueue): void {
    const { table, signal } = this.options;
    for (const activity of queue.due.endings) {
      if (queue.notices >= MAX_NOTICES || signal.aborted) return;
      table.take(activity);
      const behind = this.#behind.get(activity.key);
      if (behind === undefined) void this.#notifyKey(activity);
      else behind.push(activity);
    }
  }

  async #notifyKey(first: TrackedActivity): Promise<void> {
    const { runtime, table, signal } = this.options;
    const { key, queue } = first;
    const behind = [first];
    this.#behind.set(key, behind);
    queue.notices++;
    await Promise.resolve(); // the table is still adding the activity
    for (let next = behind.shift(); next !== undefined && !signal.aborted; next = behind.shift()) {
      if (next.stage === "removed") continue;
      const isAccepted = await this.#send(next);
      table.pause(next, isAccepted ? REPEAT_MS : REFUSED_MS);
      if (isAccepted) continue;
      // The key's other activities of this name would be refused too. Those of other names go first next time.
      this.#behind.delete(key);
      for (const each of behind) table.pause(each, each.queue === next.queue ? REFUSED_MS : 0);
      await sleep(runtime.clock, REFUSED_MS, signal).catch(() => {}); // nothing is sent after an abort
      break;
    }
    if (this.#behind.get(key) === behind) this.#behind.delete(key);
    queue.notices--;
    this.notify(queue);
  }

  /** Resolves to whether the owner has accepted the notice. */
  async #send(activity: TrackedActivity): Promise<boolean> {
    const { owners, signal, logger } = this.options;
    const { key, id, isFresh } = activity;
    const owner = owners?.ownerOf(key);
    if (!owner) return false;
    activity.isFresh = false;
    const { endActivity } = ActivityService.method;
    const call = { timeoutMs: CALL_TIMEOUT_MS, signal };
    try {
      const notice = { key, id, isFresh };
      return (await callNode(this.options, owner.address, endActivity, notice, call)).isAccepted;
    } catch (error) {
      logger.debug("cannot notify an activity's owner: retrying", { key, ...errorFields(error) });
      return false;
    }
  }
}
