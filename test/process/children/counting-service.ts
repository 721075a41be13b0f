// An attached service with counters: `bun counting-service.ts NODE PREFIX OTHER_NODE`. It prints `leads` and `attached`.
import { attach, connect, keyState, textOf } from "../../../src/client/node.ts";

const [url = "", prefix = "", otherUrl = ""] = process.argv.slice(2);
const call = { timeoutMs: 60_000 };
const other = connect(otherUrl, call);

/** A message counts, and sets the alarm. Its text may be a key of the other service, whose reply is then returned. */
const counters = keyState({
  initial: { messages: 0, alarms: 0 },
  async onMessage(counter, data, step) {
    if (data.length > 0) return await other.sendToOwner(textOf(data), "");
    counter.messages++;
    step.setAlarm(500);
    return `${prefix} ${counter.messages}`;
  },
  onAlarm(counter) {
    counter.alarms++;
  },
});

const cluster = await attach(url, { ...call, keyStates: { [prefix]: counters } });
cluster.whileLeader(async ({ signal }) => {
  console.log("leads");
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
});
console.log("attached");
