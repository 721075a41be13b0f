// The actor of subscription.py in TypeScript. main.ts serves it.
import { actor, HedgerowError, method, Rejected } from "hedgerow-client";
import { backend } from "./backend";

const DAY_MS = 86_400_000;
const MONTH_MS = 30 * DAY_MS;

const initial = {
  status: "new",
  revision: 0,
  referrer: "",
  paid_months: 0,
  free_months: 0,
  declines: 0,
  rejected_rewards: 0,
};

function setStatus(
  subscription: typeof initial,
  step: { setAlarm(delayMs: number, name: "save_row"): void },
  status: string,
): void {
  subscription.status = status;
  subscription.revision++;
  step.setAlarm(0, "save_row");
}

export const Subscription = actor({
  prefix: "subscriptions/",
  initial,
  methods: {
    start: method([String], (subscription, step, referrer) => {
      if (subscription.status !== "new") throw new Rejected("already_started");
      subscription.referrer = referrer;
      setStatus(subscription, step, "trial");
      step.setAlarm(14 * DAY_MS, "renew");
    }),
    add_free_month: method([], (subscription) => {
      if (!["trial", "active"].includes(subscription.status))
        throw new Rejected(subscription.status);
      subscription.free_months++;
    }),
    close: method([], (subscription, step) => {
      for (const name of ["renew", "charge", "suspend"] as const) step.cancelAlarm(name);
      setStatus(subscription, step, "closed");
      step.setAlarm(MONTH_MS, "remove"); // long after the last write of the row
    }),
  },
  alarms: {
    renew(subscription, step) {
      if (subscription.free_months > 0) {
        subscription.free_months--;
        step.setAlarm(MONTH_MS, "renew");
      } else {
        step.setAlarm(0, "charge");
        step.setAlarm(7 * DAY_MS, "suspend");
      }
    },
    charge: {
      longestPauseMs: 3_600_000,
      async run(subscription, step) {
        const idempotencyKey = `${step.key}/${subscription.paid_months}/${subscription.declines}`;
        if (!(await backend.charge(idempotencyKey, step.signal))) {
          subscription.declines++; // tomorrow's charge gets a new key
          step.setAlarm(DAY_MS, "charge");
          return;
        }
        subscription.paid_months++;
        setStatus(subscription, step, "active");
        step.cancelAlarm("suspend");
        step.setAlarm(MONTH_MS, "renew");
        if (subscription.referrer && subscription.paid_months === 1) step.setAlarm(0, "reward");
      },
    },
    suspend(subscription, step) {
      setStatus(subscription, step, "suspended"); // until a charge succeeds
    },
    reward: {
      attempts: 150, // about a day
      // The annotation lets the actor refer to itself.
      async run(subscription, step): Promise<void> {
        const referrer = step.node.actor(Subscription, subscription.referrer);
        const id = `${step.key}/${subscription.rejected_rewards}`;
        try {
          await referrer.with({ id, idTtl: MONTH_MS }).add_free_month();
        } catch (error) {
          if (!HedgerowError.is(error, "rejected")) throw error;
          subscription.rejected_rewards++; // the next call gets a new id
          if (error.rejection?.code === "suspended") step.setAlarm(7 * DAY_MS, "reward");
        }
      },
    },
    save_row: ({ status, revision }, { key }) => backend.saveRow(key, status, revision),
    async remove(_subscription, step) {
      await backend.deleteRow(step.key);
      step.delete();
    },
  },
});
