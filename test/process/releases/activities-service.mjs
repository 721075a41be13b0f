// The service of activities.test.ts. The last release's client runs it without activities. Until the service is repaired,
// each activity stays in the phase that is its name.
import { actor, attach, Integer, method } from "hedgerow/client";

const [, , url, condition] = process.argv;
const isRepaired = condition === "repaired";
const PAUSES = { firstPauseMs: 500, longestPauseMs: 500 };
const never = () => new Promise(() => {});

function activity(runBroken, options = {}) {
  return {
    ...PAUSES,
    ...options,
    async run({ key, name }, input) {
      console.log(`ran ${key} ${name}`);
      if (!isRepaired) await runBroken();
      return input.length;
    },
    done({ done }, _step, length, { name }) {
      if (!isRepaired) throw new Error("the step is broken");
      done.push(`${name} ${length}`);
    },
  };
}

const activities = {
  waiting: activity(never, { maxConcurrent: 1 }),
  running: activity(never),
  retrying: activity(() => Promise.reject(new Error("the model is down"))),
  ending: activity(() => {}),
};

const Chat = actor({
  prefix: "chats/",
  initial: { started: 0, done: [], fired: [] },
  methods: {
    // This method exists only where a step can start activities, as in a service's new version.
    ...(condition !== "released" && {
      start: method([String, Integer], (chat, step, name, length) => {
        step.start(name, "x".repeat(length));
        chat.started++;
      }),
    }),
    set: method([String, Integer], (_, step, name, ms) => void step.setAlarm(ms, name)),
    cancel: method([String], (_, step, name) => void step.cancelAlarm(name)),
    delete: method([], (_, step) => void step.delete()),
  },
  alarms: {
    remind: ({ fired }) => void fired.push("remind"),
    charge: {
      firstPauseMs: 3_600_000,
      run({ fired }, { attempt }) {
        if (attempt === 1) throw new Error("declined");
        fired.push("charge");
      },
    },
  },
  ...(condition !== "released" && { activities }),
});

await attach(url, { actors: [Chat], closeOnSignal: true });
console.log("attached");
