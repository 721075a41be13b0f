// The actor of subscription.py in TypeScript. main.ts serves it.
import { actor, type KeyStep, method, Rejected } from "hedgerow-client";
import { backend } from "./backend";

const DAY_MS = 86_400_000;
const MONTH_MS = 30 * DAY_MS;
const MONTHLY_CENTS = 900;
const PREFIX = "subscriptions/";

const initial = {
  status: "new",
  revision: 0,
  paid_months: 0,
  declines: 0,
  is_charging: false,
  unsaved_invoices: [] as { number: number; cents: number }[],
};

type State = typeof initial;
type Step = KeyStep<
  unknown,
  "renew" | "charge" | "suspend" | "save_invoices" | "save_row" | "remove"
>;

function setStatus(subscription: State, step: Step, status: string): void {
  subscription.status = status;
  subscription.revision = Math.max(subscription.revision + 1, step.time.getTime()); // also rises after a revert
  if (step.alarmTimeOf("save_row") === null) step.setAlarm(1_000, "save_row");
}

/** Without this check, a call with a mistyped id would store a new actor. */
function checkStarted({ status }: State): void {
  if (status === "new") throw new Rejected("not_started");
}

function close(subscription: State, step: Step): void {
  checkStarted(subscription);
  step.cancelAlarm("renew");
  step.cancelAlarm("suspend");
  if (subscription.is_charging) {
    // The card may be charged already, so `charge` must record the result first.
    setStatus(subscription, step, "closing");
    return;
  }
  step.cancelAlarm("charge");
  setStatus(subscription, step, "closed");
  step.setAlarm(MONTH_MS, "remove"); // long after the last write of the row
}

async function saveInvoices(subscription: State, step: Step): Promise<void> {
  for (const { number, cents } of subscription.unsaved_invoices)
    await backend.saveInvoice(step.key.slice(PREFIX.length), number, cents);
  subscription.unsaved_invoices = [];
}

export const Subscription = actor({
  prefix: PREFIX,
  initial,
  methods: {
    start: method([], (subscription, step) => {
      if (subscription.status !== "new") throw new Rejected("already_started");
      setStatus(subscription, step, "trial");
      step.setAlarm(14 * DAY_MS, "renew");
    }),
    close: method([], (subscription, step) => close(subscription, step)),
    // An operator calls this after a revert of the state.
    refresh_row: method([], (subscription, step) => {
      checkStarted(subscription);
      setStatus(subscription, step, subscription.status);
    }),
  },
  alarms: {
    renew(_subscription, step) {
      step.setAlarm(0, "charge");
      step.setAlarm(7 * DAY_MS, "suspend");
    },
    charge: {
      longestPauseMs: 3_600_000,
      async run(subscription, step) {
        if (!subscription.is_charging) {
          // This is stored before the provider is called, so `close` knows of the charge.
          subscription.is_charging = true;
          step.setAlarm(0, "charge");
          return;
        }
        const idempotencyKey = `${step.key}/${subscription.paid_months}/${subscription.declines}`;
        const isPaid = await backend.charge(idempotencyKey, step.signal);
        subscription.is_charging = false;
        if (isPaid) {
          const number = ++subscription.paid_months;
          subscription.unsaved_invoices.push({ number, cents: MONTHLY_CENTS });
          step.setAlarm(0, "save_invoices");
        } else {
          subscription.declines++; // the next charge gets a new key
        }
        if (subscription.status === "closing") {
          close(subscription, step);
        } else if (isPaid) {
          setStatus(subscription, step, "active");
          step.cancelAlarm("suspend");
          step.setAlarm(MONTH_MS, "renew");
        } else {
          step.setAlarm(DAY_MS, "charge");
        }
      },
    },
    suspend(subscription, step) {
      setStatus(subscription, step, "suspended"); // until a charge succeeds
    },
    save_invoices: (subscription, step) => saveInvoices(subscription, step),
    save_row: ({ status, revision }, { key }) => backend.saveRow(key, status, revision),
    async remove(subscription, step) {
      await saveInvoices(subscription, step); // the deletion would drop those that are still unsaved
      await backend.deleteRow(step.key);
      step.delete();
    },
  },
});
