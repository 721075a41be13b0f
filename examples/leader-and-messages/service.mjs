// Works and replies while it leads, and drops a cached value at a broadcast.
import { setTimeout as sleep } from "node:timers/promises";
import { attach, textOf } from "hedgerow-client";

const cache = new Map([["user-1", "Ada"]]);

const node = await attach("http://127.0.0.1:9090", {
  async onSend(name, message) {
    // on the leader
    await message.node.put("greeted", textOf(name), { fence: message }); // refused once another process leads
    return `hello ${textOf(name)}`;
  },
  onBroadcast(key) {
    cache.delete(textOf(key)); // in every process
    return "dropped";
  },
  onGap: () => cache.clear(),
  closeOnSignal: true,
});

node.whileLeader(async ({ signal }) => {
  while (true) {
    console.log("removing expired sessions");
    await sleep(60_000, null, { signal }); // throws when the term ends
  }
});
