// The service of failing-alarms.test.ts. It starts and takes commands as the drivers of ../state-trial/DRIVER.md do.
import { createInterface } from "node:readline";
import { actor, attach, HedgerowError, Integer, method } from "hedgerow/client";

const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }));
let isBankDown = true;

/** Prints the run of a healthy alarm, and returns that alarm's next time. */
function advance(sub, step, name) {
  print("alarm", { key: step.key, name, dueAt: sub[name], at: Date.now() });
  sub[name] += sub.periodMs;
  return new Date(sub[name]);
}

const Subscription = actor({
  prefix: "subs/",
  initial: { renew: 0, unnamed: 0, periodMs: 0, charges: 0 },
  methods: {
    start: method(
      [Integer, Integer, Integer, Integer],
      (sub, step, charge, renew, unnamed, periodMs) => {
        Object.assign(sub, { renew, unnamed, periodMs });
        step.setAlarmAt(new Date(charge), "charge");
        step.setAlarmAt(new Date(renew), "renew");
        step.setAlarmAt(new Date(unnamed));
      },
    ),
  },
  onAlarm: (sub, step) => step.setAlarmAt(advance(sub, step, "unnamed")),
  alarms: {
    renew: (sub, step) => step.setAlarmAt(advance(sub, step, "renew"), "renew"),
    charge(sub, { key }) {
      print(isBankDown ? "declined" : "charged", { key, at: Date.now() });
      if (isBankDown) throw new Error(`the bank has declined ${key}`);
      sub.charges++;
    },
  },
});

const node = await attach(process.argv[3], { actors: [Subscription] });
print("attached", { at: Date.now() });

const commands = {
  Start: ({ id, times }) => node.actor(Subscription, id).start(...times),
  Repair: async () => (isBankDown = false),
};

for await (const line of createInterface({ input: process.stdin })) {
  const { call, method, request } = JSON.parse(line);
  commands[method](request).then(
    () => print("returned", { call }),
    (error) => print("returned", { call, code: HedgerowError.from(error).code }),
  );
}
