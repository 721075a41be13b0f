// Tests an actor's alarm without waiting, offline and with a node. Run it with Vitest.
import { attach, keyState } from "hedgerow-client";
import { offlineKey, startNode } from "hedgerow-client/testing";
import { expect, onTestFinished, test } from "vitest";

const doors = keyState({
  initial: { open: false },
  onMessage(door, _data, step) {
    door.open = true;
    step.setAlarm(20_000);
  },
  onAlarm(door) {
    door.open = false;
  },
});

test("a door closes after 20 seconds", async () => {
  const door = offlineKey(doors);
  await door.send("open");
  expect([door.state, door.alarmInMs]).toEqual([{ open: true }, 20_000]);
  await door.ringAlarm();
  expect(door.state).toEqual({ open: false });
});

test("the closed door is stored", async () => {
  const node = await startNode();
  const service = await attach(node.address, { keyStates: { "doors/": doors } });
  onTestFinished(() => service.close().finally(node.stop));
  await service.sendToOwner("doors/1", "open");
  await node.ringAlarm("doors/1");
  expect((await service.getEntry("doors/1"))?.value).toBe('{"open":false}');
});
