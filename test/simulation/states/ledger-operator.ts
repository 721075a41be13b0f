import { create } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError, isOutcomeUnknown } from "../../../src/errors.ts";
import { OwnedActorService } from "../../../src/gen/hedgerow/v1/actors_pb.ts";
import {
  type ChangeAlarmRequest,
  ChangeAlarmRequestSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Alarms } from "../../../src/actors/alarms/alarms.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import { KEYS, PREFIX } from "./handlers.ts";
import { type Ledger, NAMES, OPERATED_NAMES } from "./ledger-actor.ts";

/** Mean milliseconds between two calls. */
const PAUSE_MS = 25;

type Change = ChangeAlarmRequest["change"];

/** What the responses say about one alarm of one key. */
interface Tally {
  /** Alarms that were set, less those that a later change has replaced or canceled. Each must fire once. */
  stayedSet: number;
  /** Changes with an unknown outcome. Each may have added an alarm, or removed one. */
  maybeSet: number;
  maybeCanceled: number;
}

/** Operators who retry, set and cancel alarms at random, through any node, and keep a tally of the responses. */
export class LedgerOperators {
  /** Changes that were stored, and those that have met a running attempt. */
  readonly counts = { changed: 0, retried: 0, metAttempt: 0 };
  readonly #tallies = new Map<string, Tally>();
  readonly #prng: Prng;

  constructor(private readonly cluster: SimulatedCluster) {
    this.#prng = cluster.prng.fork();
    // Like a message without an id, a change is sent only once.
    cluster.network.neverRepeated.add(OwnedActorService.method.changeOwnedAlarm.name);
  }

  operateUntil(untilMs: number): void {
    const { scheduler, nodes } = this.cluster;
    if (scheduler.now >= untilMs) return;
    const running = nodes.filter((node) => isUp(node) && node.core.running);
    if (running.length > 0) void this.#operate(this.#prng.pick(running));
    scheduler.after(this.#prng.between(0, 2 * PAUSE_MS), () => this.operateUntil(untilMs));
  }

  /**
   * Call this when all due alarms have had the time to fire. `ahead` has the names of the key's stored alarms that are not due:
   * an operator whose clock has jumped sets them an hour ahead.
   */
  violationsOf(key: string, { operated }: Ledger, ahead: readonly string[]): string[] {
    return OPERATED_NAMES.flatMap((name) => {
      const { stayedSet, maybeSet, maybeCanceled } = this.#tallyOf(key, name);
      const fired = (operated[name] ?? 0) + Number(ahead.includes(name));
      const facts = `"${name}" of ${key} has fired or will fire ${fired} times, and stayed set ${stayedSet} times`;
      if (fired > stayedSet + maybeSet) return [`49 doubled by an operator: ${facts}`];
      return fired < stayedSet - maybeCanceled ? [`49 lost by an operator: ${facts}`] : [];
    });
  }

  async #operate({ core, machine }: SimulatedNode): Promise<void> {
    const prng = this.#prng;
    const [key, name] = [prng.pick(KEYS), prng.pick(OPERATED_NAMES)];
    const call = { timeoutMs: prng.pick([300, 3_000, 3_000, 10_000]) };
    const ask = (name: string, change: Change) =>
      core.actors.changeAlarm(create(ChangeAlarmRequestSchema, { key, name, change }), call);
    const kind = prng.pick(["set", "set", "set", "cancel", "retry", "retry all"] as const);
    const tally = this.#tallyOf(key, name);
    // The call stays unknown if its node crashes.
    const unknown = kind === "set" ? "maybeSet" : kind === "cancel" ? "maybeCanceled" : null;
    if (unknown !== null) tally[unknown]++;
    try {
      if (kind === "retry all") {
        const page = await (core.alarms as Alarms).admin.retry({ prefix: PREFIX, after: "" }, call);
        this.counts.retried += page.retried;
      } else if (kind === "retry") {
        const { changed } = await ask(prng.pick([name, ...NAMES]), { case: kind, value: true });
        if (changed) this.counts.retried++;
      } else {
        const value = timestampFromMs(Math.floor(machine.wallMicros() / 1e3) + prng.int(300));
        const change: Change = kind === "set" ? { case: kind, value } : { case: kind, value: true };
        const { changed, fired, previous, alarm } = await ask(name, change);
        if (changed)
          tally.stayedSet += Number(alarm !== undefined) - Number(previous !== undefined);
        if (changed) this.counts.changed++;
        if (fired) this.counts.metAttempt++;
      }
    } catch (error) {
      if (!HedgerowError.is(error) || error.code === "internal") throw error;
      if (isOutcomeUnknown(error)) return;
    }
    if (unknown !== null) tally[unknown]--;
  }

  #tallyOf(key: string, name: string): Tally {
    return this.#tallies.getOrInsert(`${key} ${name}`, {
      stayedSet: 0,
      maybeSet: 0,
      maybeCanceled: 0,
    });
  }
}
