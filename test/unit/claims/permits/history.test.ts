import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { SemaphoreState } from "../../../../src/claims/permits/leader/state.ts";
import type { AcquireOutcome, Permit, PermitChange } from "../../../../src/store/ports.ts";
import {
  decodeRows,
  planPermitChange,
  semaphoreRows,
} from "../../../../src/store/semaphore-rows.ts";

const LIMIT = 2;
const OWNERS = ["a", "b", "c", "d", "e"] as const;

/** The reply of a change arrives or is lost, or the change does not reach the store. */
const REPLIES = ["arrives", "arrives", "lost", "not sent"] as const;

const owner = fc.constantFrom(...OWNERS);
const step = fc.oneof(
  fc.record({ do: fc.constant("apply" as const), owner, waits: fc.boolean() }),
  fc.record({ do: fc.constantFrom("leave" as const, "abandon" as const), owner }),
  fc.record({ do: fc.constant("confirm" as const), owner }),
  fc.record({ do: fc.constant("pass" as const), ms: fc.nat(600) }),
  fc.record({ do: fc.constant("change" as const), reply: fc.constantFrom(...REPLIES) }),
);
type Step = typeof step extends fc.Arbitrary<infer Each> ? Each : never;

/** The table of permits, as the stores keep it. */
class Table {
  readonly #rows = new Map<string, { key: string; id: string; value: string }>();

  change(change: Omit<PermitChange, "semaphore">): AcquireOutcome[] {
    const planned = { ...change, semaphore: "s" };
    const { outcomes, remove, insert } = planPermitChange(this.#found(), planned);
    for (const { key, id } of remove) this.#rows.delete(`${key} ${id}`);
    for (const row of insert) this.#rows.set(`${row.key} ${row.id}`, row);
    return outcomes;
  }

  read() {
    return semaphoreRows(this.#found());
  }

  #found() {
    return decodeRows("s", this.#rows.values());
  }
}

class Run {
  readonly table = new Table();
  readonly state = new SemaphoreState(1_000);
  /** Number of the owner's next grant, which grows when the owner leaves. */
  readonly grants = new Map<string, number>();
  now = 0;

  constructor() {
    this.learn();
  }

  permit(owner: string): Permit {
    const grant = `${owner}-${this.grants.get(owner) ?? 0}`;
    return { owner, grant, holder: "h:1", incarnation: 1, detached: false };
  }

  learn(): void {
    this.state.learn(this.table.read(), () => this.now + 1_000, this.now);
  }

  step(step: Step): void {
    const { state } = this;
    switch (step.do) {
      case "apply": {
        const { owner, waits } = step;
        state.apply({ permit: this.permit(owner), limit: LIMIT, waits, since: this.now });
        return;
      }
      case "leave":
        state.leave(this.permit(step.owner));
        this.grants.set(step.owner, (this.grants.get(step.owner) ?? 0) + 1);
        return;
      case "abandon":
        state.abandon(this.permit(step.owner));
        return;
      case "confirm":
        state.confirm(this.permit(step.owner), this.now);
        return;
      case "pass":
        this.now += step.ms;
        state.expire(this.now);
        return;
      case "change":
        this.change(step.reply);
    }
  }

  change(reply: (typeof REPLIES)[number]): void {
    const change = this.state.plan();
    if (change === null) return;
    const outcomes = reply === "not sent" ? [] : this.table.change(change);
    if (reply !== "arrives") this.learn();
    // There are no other writers, so the table is as the state expects.
    else expect(this.state.settle(change, outcomes, this.now)).toBe(true);
  }
}

test("after any history the table has at most the limit of permits, and equals the state", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const run = new Run();
      for (const step of steps) {
        run.step(step);
        const { permits, limit } = run.table.read();
        expect(permits.length).toBeLessThanOrEqual(LIMIT);
        expect(limit).toBe(permits.length === 0 ? null : LIMIT);
        for (const permit of permits) expect(run.state.isStored(permit)).toBe(true);
      }
      // After all owners have left, the table is empty.
      for (const owner of OWNERS) run.step({ do: "leave", owner });
      run.step({ do: "pass", ms: 1_000 });
      while (run.state.plan() !== null) run.change("arrives");
      expect(run.table.read()).toEqual({ limit: null, permits: [] });
      run.state.rejectNonBlocking();
      run.state.takeEvents();
      expect(run.state.idle).toBe(true);
    }),
    { numRuns: 500 },
  );
});
