import {
  activityNameOf,
  MAX_INLINE_INPUT,
} from "../../../src/actors/activities/stored-activity.ts";
import { SEES_ALL } from "../../../src/actors/admin/cluster-steps.ts";
import { ActivityAction } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { ACTIVITY_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import type { Prng } from "../world/prng.ts";
import type { ActivityWorld } from "./activity-world.ts";
import { PREFIX, TAKEOVER_MS } from "./history.ts";
import type { Order, Plan } from "./order-actor.ts";

export const KEYS: readonly string[] = Array.from({ length: 24 }, (_, n) => PREFIX + n);
const CALLS_PER_OPERATION = 6;

/** Callers and operators who start, cancel and delete at random, through any node. */
export class ActivityWorkload {
  readonly #prng: Prng;

  constructor(private readonly world: ActivityWorld) {
    this.#prng = world.cluster.prng.fork();
  }

  start(untilMs: number, callPauseMs: number): void {
    this.#repeat(callPauseMs, untilMs, () => this.world.place(this.#prng.pick(KEYS), this.#call()));
    this.#repeat(
      CALLS_PER_OPERATION * callPauseMs,
      untilMs,
      () => void this.world.tolerate(this.#operate()),
    );
  }

  /** Starts an activity that kills each of its workers. No other call reaches its actor. */
  poison(): void {
    const prng = this.#prng;
    const name = prng.pick(["charge", "sync", "mail"] as const);
    this.world.place(`${PREFIX}poisoned`, {
      start: [{ name, workMs: prng.pick([0, 50, 300]), runs: ["kill"] }],
    });
  }

  #repeat(meanMs: number, untilMs: number, act: () => void): void {
    const { scheduler } = this.world.cluster;
    scheduler.after(this.#prng.between(0, 2 * meanMs), () => {
      if (scheduler.now >= untilMs) return;
      act();
      this.#repeat(meanMs, untilMs, act);
    });
  }

  #call(): Order {
    const prng = this.#prng;
    const order = this.#order(0);
    if (prng.chance(0.08)) return { ...order, end: prng.pick(["throw", "reject"] as const) };
    return prng.chance(0.1)
      ? { ...order, alarm: { ms: prng.int(1_500), order: this.#order(1) } }
      : order;
  }

  #order(depth: number): Order {
    const prng = this.#prng;
    const start = Array.from({ length: prng.pick([0, 1, 1, 1, 2, 4]) }, () => this.#plan(depth));
    const cancel = prng.chance(0.3) ? [prng.int(3), prng.int(6)] : [];
    if (prng.chance(0.03)) cancel.push(...Array(20).keys());
    return { start, cancel, ...(prng.chance(0.03) && { end: "delete" }) };
  }

  #plan(depth: number): Plan {
    const prng = this.#prng;
    const name = prng.pick([
      "charge",
      "charge",
      "charge",
      "sync",
      "sync",
      "sync",
      "mail",
      "render",
    ] as const);
    const longestMs =
      name === "render" ? 1_200 : prng.pick([0, 20, 500, 500, 2_000, 2_000, TAKEOVER_MS]);
    const failures = Array.from({ length: prng.pick([0, 0, 0, 0, 1, 1, 2, 3]) }, () =>
      name !== "render" && prng.chance(0.02) ? ("hang" as const) : ("throw" as const),
    );
    return {
      name,
      workMs: prng.int(longestMs),
      runs: [...failures, prng.chance(0.08) ? "reject" : "return"],
      ignoresSignal: prng.chance(0.3),
      endingThrows: prng.pick([0, 0, 0, 0, 0, 0, 0, 1, 1, 2]),
      ...(depth < 2 && prng.chance(0.15) && { next: this.#order(depth + 1) }),
      // No two inputs are equal.
      padding: prng.id() + "x".repeat(prng.chance(0.1) ? 2 * MAX_INLINE_INPUT : 0),
    };
  }

  async #operate(): Promise<unknown> {
    const prng = this.#prng;
    const { anyCore: core, recorder, now: at } = this.world;
    const action = prng.pick([
      "erase",
      "delete",
      "retry",
      "retry",
      "cancel",
      "cancel",
      "discard",
    ] as const);
    if (core === undefined) return;
    if (action === "erase" || action === "delete") {
      const key = prng.pick(KEYS);
      recorder.removals.push({ key, at });
      if (action === "erase") return await core.actors.erase(key, { timeoutMs: 5_000 });
      return await core.log.writer.remove("delete", key, { directWrite: prng.chance(0.5) });
    }
    const rows = recorder.table.versions
      .slice(-100)
      .filter(({ key }) => key.startsWith(ACTIVITY_ROWS));
    const name = rows.length === 0 ? null : activityNameOf(prng.pick(rows).key);
    if (name === null || !KEYS.includes(name.key)) return;
    recorder.changes.push({ id: name.id, action, at });
    return await core.activityAdmin.change(
      { ...name, action: ActivityAction[action.toUpperCase() as Uppercase<typeof action>] },
      SEES_ALL,
      {
        timeoutMs: 5_000,
      },
    );
  }
}
