import { sleep } from "../../../runtime/operation.ts";
import { STATE_GRACE_MS } from "../../alarms/alarm-sweep.ts";
import { isHeld } from "../stored-activity.ts";
import { applyRow, type DispatchParts } from "./dispatch-parts.ts";
import type { TrackedActivity } from "./tracked-activity.ts";

/** Maximum keys that are checked at once. */
const GROUP = 64;
/** Milliseconds between two groups of keys that only a scan has named, and after a failure. */
const PAUSE_MS = { scanned: 50, failure: 1_000 } as const;

/** Purges the activities whose actor was deleted: those whose life is not in the actor's marker. */
export class OrphanSweeper {
  readonly #suspected = new Set<string>();
  readonly #scanned = new Set<string>();
  #isRunning = false;

  constructor(private readonly parts: DispatchParts) {}

  /** Checks a key that has probably lost its marker. */
  checkSoon(key: string): void {
    this.#suspected.add(key);
    void this.#run();
  }

  /** Checks a key whose marker may have gone before this leader's term. */
  checkLater(key: string): void {
    this.#scanned.add(key);
    void this.#run();
  }

  async #run(): Promise<void> {
    const { runtime, signal, warn } = this.parts;
    if (this.#isRunning) return;
    this.#isRunning = true;
    await Promise.resolve(); // the other keys of the same batch
    while (this.#suspected.size + this.#scanned.size > 0 && !signal.aborted) {
      const source = this.#suspected.size > 0 ? this.#suspected : this.#scanned;
      const keys = source.values().take(GROUP).toArray();
      for (const key of keys) source.delete(key);
      let pauseMs = source === this.#scanned ? PAUSE_MS.scanned : 0;
      try {
        await Promise.all(keys.map((key) => this.#check(key)));
      } catch (error) {
        warn("drop activities without an actor", error);
        for (const key of keys) source.add(key);
        pauseMs = PAUSE_MS.failure;
      }
      if (pauseMs > 0) await sleep(runtime.clock, pauseMs, signal).catch(() => {}); // the loop ends
    }
    this.#isRunning = false;
  }

  async #check(key: string): Promise<void> {
    const { runtime, table, rows } = this.parts;
    // Only an activity that was stored before the marker's read can be judged by it.
    const activities = [...table.ofKey(key)];
    if (activities.length === 0) return;
    const life = await rows.readLife(key, {});
    // A program that copies keys may write an activity before its actor.
    const oldest =
      life === undefined ? runtime.clock.wallMicros() - STATE_GRACE_MS * 1e3 : Infinity;
    // A damaged row has no life. Beside any marker it stays for an operator.
    const hasActor = (each: TrackedActivity) => Boolean(life) && [life, ""].includes(each.life);
    const orphans = activities.filter((each) => !hasActor(each) && each.timestamp < oldest);
    while (orphans.length > 0)
      await Promise.all(orphans.splice(0, GROUP).map((orphan) => this.#purge(orphan)));
  }

  async #purge(activity: TrackedActivity): Promise<void> {
    const { runtime, table, rows, locks } = this.parts;
    // The marker also goes with an actor's last activity, whose tombstone the watch may not have reported yet.
    const row = await rows.read(activity, {});
    if (row?.timestamp !== activity.timestamp) {
      applyRow(table, activity, row);
      if (row !== null) this.#suspected.add(activity.key); // the marker may have changed too
      return;
    }
    if (isHeld(row.activity, runtime.clock.wallMicros() / 1e3)) return;
    if (row.activity.running) await locks.revoke(activity, row.activity.running.token);
    await rows.purge(activity, {});
    table.delete(activity);
  }
}
