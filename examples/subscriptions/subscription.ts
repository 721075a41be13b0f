// The actor of subscription.py in TypeScript. main.ts serves it.
import { type Activity, actor, type KeyStep, method, Rejected } from "hedgerow-client";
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
  is_saving: false,
  unsaved_invoices: 0,
};

type State = typeof initial;
type Invoice = { number: number; cents: number };
type Row = { status: string; revision: number };
type Step = KeyStep<unknown, "renew" | "collect" | "suspend" | "remove", ["save_row", Row]>;

function setStatus(subscription: State, step: Step, status: string): void {
  subscription.status = status;
  subscription.revision = Math.max(subscription.revision + 1, step.time.getTime()); // also rises after a revert
  if (!subscription.is_saving) startSaving(subscription, step);
}

function startSaving(subscription: State, step: Step): void {
  subscription.is_saving = true;
  step.start("save_row", { status: subscription.status, revision: subscription.revision });
}

/** Without this check, a call with a mistyped id would store a new actor. */
function checkStarted({ status }: State): void {
  if (status === "new") throw new Rejected("not_started");
}

function close(subscription: State, step: Step): void {
  checkStarted(subscription);
  for (const alarm of ["renew", "collect", "suspend"] as const) step.cancelAlarm(alarm);
  if (subscription.is_charging) {
    // The card may be charged already, so the result must be recorded first.
    setStatus(subscription, step, "closing");
  } else {
    setStatus(subscription, step, "closed");
    step.setAlarm(MONTH_MS, "remove"); // long after the last write of the row
  }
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
    // An operator calls this after a revert of the state, which may wait for an activity that has ended.
    refresh_row: method([], (subscription, step) => {
      checkStarted(subscription);
      subscription.is_saving = false;
      setStatus(subscription, step, subscription.status);
    }),
  },
  alarms: {
    renew(_subscription, step) {
      step.setAlarm(0, "collect");
      step.setAlarm(7 * DAY_MS, "suspend");
    },
    suspend(subscription, step) {
      setStatus(subscription, step, "suspended"); // until a charge succeeds
    },
    collect(subscription, step) {
      subscription.is_charging = true;
      step.start("charge");
    },
    remove({ is_saving, unsaved_invoices }, step) {
      // The deletion would cancel the activities that still write.
      if (is_saving || unsaved_invoices > 0) step.setAlarm(DAY_MS, "remove");
      else step.start("delete_row");
    },
  },
  activities: {
    charge: {
      longestPauseMs: 3_600_000,
      async run({ id, signal }) {
        if (!(await backend.charge(id, signal))) throw new Rejected("declined");
      },
      done(subscription, step) {
        subscription.is_charging = false;
        subscription.unsaved_invoices++;
        step.start("save_invoice", { number: ++subscription.paid_months, cents: MONTHLY_CENTS });
        if (subscription.status === "closing") return close(subscription, step);
        setStatus(subscription, step, "active");
        step.cancelAlarm("suspend");
        step.setAlarm(MONTH_MS, "renew");
      },
      failed(subscription, step) {
        subscription.is_charging = false;
        subscription.declines++;
        if (subscription.status === "closing") close(subscription, step);
        else step.setAlarm(DAY_MS, "collect");
      },
    },
    save_invoice: {
      run: ({ key }: Activity, { number, cents }: Invoice) =>
        backend.saveInvoice(key.slice(PREFIX.length), number, cents),
      done: (subscription) => void subscription.unsaved_invoices--,
    },
    save_row: {
      run: ({ key }: Activity, { status, revision }: Row) => backend.saveRow(key, status, revision),
      done(subscription, step, _result, { input }) {
        subscription.is_saving = false;
        if (input.revision !== subscription.revision) startSaving(subscription, step);
      },
    },
    delete_row: {
      run: ({ key }) => backend.deleteRow(key),
      done: (_subscription, step) => step.delete(),
    },
  },
});
