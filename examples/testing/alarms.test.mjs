// Tests an actor's alarm without waiting, offline and with a node. Run it with Vitest.
import { actor, attach, method } from "hedgerow-client";
import { offlineActor, startNode } from "hedgerow-client/testing";
import { expect, onTestFinished, test } from "vitest";

const Door = actor({
  prefix: "doors/",
  initial: { isOpen: false },
  methods: {
    open: method((door, step) => {
      door.isOpen = true;
      step.setAlarm(20_000);
    }),
  },
  onAlarm(door) {
    door.isOpen = false;
  },
});

test("a door closes after 20 seconds", async () => {
  const door = offlineActor(Door, { time: new Date(0) });
  await door.call.open();
  await door.ringAlarm();
  expect([door.state, door.time]).toEqual([{ isOpen: false }, new Date(20_000)]);
});

test("the closed door is stored", async () => {
  const node = await startNode();
  const service = await attach(node.address, { actors: [Door] });
  onTestFinished(() => service.close().finally(node.stop));
  const door = service.actor(Door, "1");
  await door.open();
  await node.ringAlarm(door.key);
  expect(await door.state()).toEqual({ isOpen: false });
});
