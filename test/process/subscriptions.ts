import { actor, Integer, method, Rejected } from "../../src/index.ts";

/** Set it to make each charge fail. */
export const bank = { isDown: false };

export const Subscription = actor({
  prefix: "subs/",
  initial: { paid: 0, fired: [] as string[] },
  methods: {
    start: method([Integer], (_sub, step, ms) => {
      step.setAlarm(ms, "charge");
      step.setAlarmAt(new Date(step.time.getTime() + ms + 100), "renew");
    }),
    pay: method([Integer], (sub, _step, cents) => {
      if (cents <= 0) throw new Rejected("too_low", `${sub.paid}`);
      sub.paid += cents;
      return sub.paid;
    }),
    remove: method((_sub, step) => step.delete()),
  },
  alarms: {
    charge: {
      firstPauseMs: 50,
      longestPauseMs: 3_600_000,
      run(sub) {
        if (bank.isDown) throw new Error("the bank is down");
        sub.fired.push("charge");
      },
    },
    renew: (sub) => sub.fired.push("renew"),
  },
});
