import type { KeyStep } from "../../../src/api/key-states.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { PLANNED_FAILURE, PREFIX } from "./handlers.ts";

export const NAMES = ["charge", "remind", "renew"] as const;
/** Each attempt of this alarm throws. */
export const DOOMED_NAME = "doomed";
/** Only operators set and cancel these. The first is the alarm without a name. */
export const OPERATED_NAMES = ["", "bill", "mail"] as const;

/** A call, which sets or cancels one alarm. */
export interface LedgerCall {
  readonly id: string;
  readonly name: string;
  /** null cancels the alarm. */
  readonly delayMs: number | null;
}

/** The state notes what its steps have asked for. The checkers compare that with what the node has done. */
export interface Ledger {
  /** The ids of the calls that have taken effect. A call's reply is its position here. */
  calls: string[];
  /** The time of each alarm that is set, and has not fired. */
  pending: Record<string, number>;
  fired: number;
  /** The alarms that fired although they were canceled, had fired already, or had a later time. */
  misfired: string[];
  /** How often each of OPERATED_NAMES has fired. */
  operated: Record<string, number>;
}

/** `work` delays the handlers of OPERATED_NAMES, so operators meet running attempts. */
export function ledgerRunner(work: () => Promise<void>, hasOperators: boolean): KeyStateRunner {
  const fireOperated = (name: string) => async (ledger: Ledger, step: KeyStep<null>) => {
    await work();
    // A third of the attempts fail, and await a retry.
    if (step.attempt < 3 && step.time.getTime() % 3 === 0) throw new Error(PLANNED_FAILURE);
    ledger.operated[name] = (ledger.operated[name] ?? 0) + 1;
  };
  const fire = (name: string) => (ledger: Ledger, step: KeyStep<null>) => {
    if (name === DOOMED_NAME) throw new Error(PLANNED_FAILURE);
    const dueAt = ledger.pending[name];
    // An operator's retry runs at once, even on a clock that was set back after the first attempt.
    const mayBeEarly = hasOperators && step.attempt > 1;
    if (dueAt === undefined || (step.time.getTime() < dueAt && !mayBeEarly))
      ledger.misfired.push(name);
    delete ledger.pending[name];
    ledger.fired++;
  };
  const [plain, ...operated] = OPERATED_NAMES;
  const alarms = [
    ...[...NAMES, DOOMED_NAME].map((name) => [name, { longestPauseMs: 2_000, run: fire(name) }]),
    ...operated.map((name) => [name, { longestPauseMs: 2_000, run: fireOperated(name) }]),
  ];
  const keyState = {
    initial: { calls: [], pending: {}, fired: 0, misfired: [], operated: {} } satisfies Ledger,
    alarms: Object.fromEntries(alarms),
    onAlarm: fireOperated(plain),
    onMessage(ledger: Ledger, data: Uint8Array, step: KeyStep<null>) {
      const { id, name, delayMs } = jsonOf(data) as LedgerCall;
      if (delayMs === null) {
        delete ledger.pending[name];
        step.cancelAlarm(name);
      } else {
        const at = step.time.getTime() + delayMs;
        ledger.pending[name] = at;
        step.setAlarmAt(new Date(at), name);
      }
      return String(ledger.calls.push(id) - 1);
    },
  };
  return stepRunnerOf({ keyStates: { [PREFIX]: keyState } });
}
