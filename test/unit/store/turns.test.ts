import { expect, test } from "bun:test";
import { append } from "../../kit/append.ts";
import { connectFull, entry, takeFence } from "../../contract/world.ts";
import { memoryWorld } from "../../contract/worlds.ts";
import { newPath, openFile } from "./sqlite/kit.ts";

test("calls of the memory store resolve only in microtasks", async () => {
  const store = await connectFull(await memoryWorld());
  let taskRan = false;
  const task = setImmediate(() => {
    taskRan = true;
  });
  const claim = await takeFence(store, "leader");
  for (let n = 0; n < 100; n++) {
    await store.lock.renew("leader", claim.token);
    await append(store.log, [entry("k", `${n}`, "v")], claim);
    await store.log.read("k", -1);
  }
  expect(taskRan).toBe(false);
  clearImmediate(task);
});

test("repeated writes to SQLite yield to the event loop", async () => {
  const { log } = await openFile(newPath());
  let turns = 0;
  const ticks = setInterval(() => turns++, 1);
  for (let n = 0; turns < 5; n++) {
    expect(n).toBeLessThan(5_000);
    await append(log, [entry("k", `${n}`, "v")]);
  }
  clearInterval(ticks);
});
