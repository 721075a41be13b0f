// Uses keys, a lock, a semaphore and messages on a node of its own. Needs only Bun.
import { Hedgerow, textOf } from "hedgerow";

await using node = await Hedgerow.start({
  store: "sqlite:./hedgerow.db",
  onSend: (data) => `the leader got ${data.length} bytes`,
  onBroadcast: (data) => `a member got ${data.length} bytes`,
});

await node.put("greeting", "hello");
const latest = await node.getEntry("greeting"); // undefined for an unknown key
await node.put("greeting", "hello again", { ifVersion: latest?.version ?? "" }); // `conflict` if another was quicker
await node.update("visits", (count = "0") => `${Number(count) + 1}`); // starts again after a conflict
for await (const { value } of node.watch("greeting", { fromId: "" })) {
  console.log(value); // each version once, in order
  if (value === "hello again") break; // else it waits for the next
}

{
  await using held = await node.lock("nightly").acquire(); // released at the brace
  await node.put("report", "done", { fence: held }); // `fenced` if another node has the lock by now
}
await node.semaphore("exports", 3).withPermit((permit) => {
  console.log("one of three permits:", permit.semaphore);
});

console.log(textOf(await node.send("hello")));
for await (const reply of node.broadcastStream("hello")) console.log("data" in reply);
