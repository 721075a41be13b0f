// The service of busy-actors.test.ts: a pure and a plain actor that list their calls. The last release's client runs it
// without `pure` and activities. Each handler that may see only stored states compares its state with the database.
import { actor, attach, connect, Integer, method, Rejected } from "hedgerow/client";

const [, , url, workerKind] = process.argv;
const isToday = workerKind !== "released";
const ALARM_MS = 200;
const reader = connect(url);

async function checkStored(kind, key, length, last) {
  const { calls } = JSON.parse((await reader.getEntry(key))?.value ?? '{"calls":[]}');
  console.log(`${calls[length - 1] === last ? "stored" : "unstored"} ${kind} ${key} ${last}`);
}

const checkState = (kind, { calls }, { key }) => checkStored(kind, key, calls.length, calls.at(-1));

function busyActor(prefix, isPure) {
  /** The signal of each key's last run. The calls of a chain share one. */
  const signals = new Map();
  const listed = (act) =>
    method([Integer], async (state, step, call) => {
      if (signals.get(step.key) === step.signal) console.log(`follower ${step.key}`);
      signals.set(step.key, step.signal);
      if (!isPure) await checkState("call", state, step);
      const seen = `${state.calls.length} ${state.calls.at(-1)}`;
      state.calls.push(call);
      act(step, seen, `${state.calls.length} ${call}`);
      return seen;
    });
  const mail = ({ key }, input) => checkStored("activity", key, ...input.split(" ").map(Number));
  return actor({
    prefix,
    initial: { calls: [] },
    methods: {
      add: listed(() => {}),
      set: listed((step) => step.alarmTime ?? step.setAlarm(ALARM_MS)),
      reject: listed((_, seen) => {
        throw new Rejected("no", seen);
      }),
      ...(isToday && { start: listed((step, _, made) => step.start("mail", made)) }),
    },
    onAlarm: (state, step) => checkState("alarm", state, step),
    ...(isToday && { pure: isPure, activities: { mail: { run: mail } } }),
  });
}

const actors = [busyActor("pure/", true), busyActor("plain/", false)];
await attach(url, { actors, closeOnSignal: true });
console.log("attached");
