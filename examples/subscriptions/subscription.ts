// Serves the actor of subscription.py, with the client on Bun. Needs `hedgerow dev`, and the two variables of backend.py.
import { sql } from "bun";
import { actor, attach, method, Rejected } from "hedgerow-client";

const DAY_MS = 86_400_000;
const MONTH_MS = 30 * DAY_MS;
const { HEDGEROW_SERVER = "http://127.0.0.1:9090", CHARGES_URL = "" } = process.env;

const initial = { status: "new", revision: 0, referrer: "", paid_months: 0, free_months: 0 };

function setStatus(
  subscription: typeof initial,
  step: { setAlarm(delayMs: number, name: "save_row"): void },
  status: string,
): void {
  subscription.status = status;
  subscription.revision++;
  step.setAlarm(0, "save_row");
}

const Subscription = actor({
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
      subscription.free_months++;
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
        const headers = { "Idempotency-Key": `${step.key}/${subscription.paid_months}` };
        const response = await fetch(CHARGES_URL, { method: "POST", headers, signal: step.signal });
        if (!response.ok) throw new Error(`the charge failed with ${response.status}`);
        subscription.paid_months++;
        setStatus(subscription, step, "active");
        step.cancelAlarm("suspend");
        step.setAlarm(MONTH_MS, "renew");
        if (subscription.referrer && subscription.paid_months === 1) step.setAlarm(0, "reward");
      },
    },
    suspend(subscription, step) {
      setStatus(subscription, step, "suspended"); // until a retry of the charge succeeds
    },
    reward: {
      attempts: 150, // about a day
      // The annotation lets the actor refer to itself.
      async run(subscription, step): Promise<void> {
        const referrer = step.node.actor(Subscription, subscription.referrer);
        await referrer.with({ id: step.key, idTtl: MONTH_MS }).add_free_month();
      },
    },
    // The revision keeps a late write of a former owner from replacing a newer row.
    save_row: ({ status, revision }, { key }) => sql`
      INSERT INTO subscriptions VALUES (${key}, ${status}, ${revision})
      ON CONFLICT (key) DO UPDATE SET status = excluded.status, revision = excluded.revision
      WHERE subscriptions.revision < excluded.revision`,
  },
});

await attach(HEDGEROW_SERVER, { actors: [Subscription], closeOnSignal: true });
