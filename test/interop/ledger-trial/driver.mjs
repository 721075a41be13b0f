// The driver of DRIVER.md for Node.
import { createInterface } from "node:readline";
import { actor, attach, HedgerowError, Integer, method, Rejected } from "hedgerow/client";

const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }));
let steps = 0;

function note(ledger, step, subject) {
  const id = `${process.argv[2]}#${++steps}`;
  ledger.lines.push(`${id} ${subject} ${step.time.getTime()}`);
  return id;
}

const Ledger = actor({
  prefix: "ledgers/",
  initial: { lines: [] },
  methods: {
    enter: method(
      [String, String, String, Integer],
      (ledger, step, label, verb, alarm, delayMs) => {
        const id = note(ledger, step, label);
        if (verb === "cancel") step.cancelAlarm(alarm);
        else if (verb !== "write") step.setAlarmAt(new Date(step.time.getTime() + delayMs), alarm);
        if (verb === "reject") throw new Rejected("not_now", id);
        return id;
      },
    ),
  },
  alarms: {
    renew: (ledger, step) => note(ledger, step, "renew"),
    remind: (ledger, step) => note(ledger, step, "remind"),
    doomed(ledger, step) {
      note(ledger, step, "doomed");
      throw new Error("as ordered");
    },
  },
});

const node = await attach(process.argv[3], { actors: [Ledger], token: process.env.DRIVER_TOKEN });
process.on("SIGTERM", () => node.close().then(() => process.exit(0)));
print("attached", { at: Date.now() });

async function enter({ ledger, id, label, verb, alarm, delayMs }) {
  const handle = node.actor(Ledger, ledger);
  try {
    return { reply: await (id ? handle.with({ id }) : handle).enter(label, verb, alarm, delayMs) };
  } catch (error) {
    const { code, message, rejection } = HedgerowError.from(error);
    return { code, message, rejection };
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const { call, request } = JSON.parse(line);
  void enter(request).then((result) => print("returned", { call, ...result }));
}
