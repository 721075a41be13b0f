// A service that runs the actors `tallies/0` to `tallies/11`, and keeps calling each of them. It prints each call's
// outcome. With the name "reader" it only prints the actors' states.
import { setTimeout as sleep } from "node:timers/promises";
import { actor, attach, connect, method } from "hedgerow/client";

const [, , name, url] = process.argv;
const IDS = Array.from({ length: 12 }, (_, id) => `${id}`);
const ALARM_EVERY_MS = 1_000;
const CALL_PAUSE_MS = 500;

const print = (fields) => console.log(JSON.stringify(fields));

function record(kind, { lines }, step, label) {
  // Only the first step and the alarms set the alarm, so a lost alarm never returns.
  if (kind === "alarm" || lines.length === 0) step.setAlarm(ALARM_EVERY_MS);
  lines.push([kind, label, step.time.getTime()]);
}

const Tally = actor({
  prefix: "tallies/",
  initial: { lines: [] },
  methods: {
    call: method([String], (tally, step, label) => record("call", tally, step, label)),
    queued: method([String], (tally, step, label) => record("queued", tally, step, label)),
  },
  onAlarm: (tally, step) => record("alarm", tally, step, name),
});

async function printStates() {
  const cluster = connect(url);
  for (const id of IDS) print({ id, ...(await cluster.actor(Tally, id).state()) });
  await cluster.close();
}

async function serve() {
  let isStopping = false;
  process.on("SIGTERM", () => (isStopping = true));
  const cluster = await attach(url, { actors: [Tally] });
  const keepCalling = async (id) => {
    for (let number = 0; !isStopping; number++) {
      const label = `${name}#${number}`;
      const sentAt = Date.now();
      const error = await cluster
        .actor(Tally, id)
        .call(label)
        .then(
          () => null,
          ({ code, message }) => `${code}: ${message}`,
        );
      print({ id, label, sentAt, endedAt: Date.now(), error });
      await sleep(CALL_PAUSE_MS);
    }
  };
  await Promise.all(IDS.map(keepCalling));
  await cluster.close();
}

await (name === "reader" ? printStates() : serve());
