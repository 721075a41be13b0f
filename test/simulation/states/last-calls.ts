import type { Core } from "../../../src/node/core.ts";
import type { ListedAlarm } from "../../../src/actors/alarms/listed-alarm.ts";
import type { Alarms } from "../../../src/actors/alarms/alarms.ts";
import type { KeyEnd } from "../../kit/histories/step-history.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { KEYS, PREFIX } from "./handlers.ts";
import { writerOf } from "./state-table.ts";

/** Longer than each call's default timeout. */
const CALL_MS = 60_000;
/** In the end all wall clocks jump ahead again and again, so alarms need not wait for their retries or for a wrong time. */
const FAST_FORWARD = { jumpMs: 3_600_000, everyMs: 1_200, maxJumps: 60 } as const;

/** The calls at the end of a run, which fire the remaining alarms and read the keys. */
export class LastCalls {
  constructor(private readonly cluster: SimulatedCluster) {}

  /** The node of the last calls. */
  get core(): Core {
    return (this.cluster.nodes[0] as SimulatedNode).core;
  }

  /** Passes time until no alarm is pending, or for a limited time. */
  ringAllAlarms(): void {
    const { cluster } = this;
    const { jumpMs, everyMs, maxJumps } = FAST_FORWARD;
    for (let i = 0; i < maxJumps && this.#listAlarms().some(({ at }) => at !== null); i++) {
      for (const { machine } of cluster.nodes) cluster.jump(machine, jumpMs);
      cluster.scheduler.runUntil(cluster.scheduler.now + everyMs);
    }
  }

  readEnds(): KeyEnd[] {
    const alarms = this.#listAlarms();
    return KEYS.map((key) => {
      const [state] = this.await(this.core.log.get(key));
      const { phase = "none" } = alarms.find((alarm) => alarm.key === key) ?? {};
      return {
        key,
        writer: writerOf(state?.value ?? ""),
        alarm: phase === "late" ? "pending" : phase,
      };
    });
  }

  /** Passes time until the call ends. Returns its value, or throws its error. */
  await<T>(call: Promise<T>): T {
    const { scheduler } = this.cluster;
    const results: PromiseSettledResult<T>[] = [];
    void Promise.allSettled([call]).then((settled) => results.push(...settled));
    scheduler.runUntilDone(scheduler.now + CALL_MS, () => results.length > 0);
    const [result] = results;
    if (result?.status === "fulfilled") return result.value;
    throw result?.reason ?? new Error(`a call has not ended within ${CALL_MS} ms`);
  }

  #listAlarms(): ListedAlarm[] {
    const query = { prefix: PREFIX, after: "", phases: [], limit: 0 };
    return this.await((this.core.alarms as Alarms).admin.list(query, {})).alarms;
  }
}
