// A drainer reads a key's calls, and is paused just before it sends the first. An operator removes the calls meanwhile.
import { expect, test } from "bun:test";
import { freePlaces, type Place } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { InboxScene, serviceOf } from "./inbox-trial/inbox-scene.ts";

const TIMEOUT_MS = 600_000;

async function removeDuringPause(how: "discard" | "erasure", isReplaced: boolean): Promise<void> {
  const scene = await InboxScene.start({ lease: isReplaced ? "3s" : "60s" });
  const { group, team } = scene;
  // The first node to start leads, and the owner with the lowest address drains.
  const places: Place[] = freePlaces(2).sort((a, b) => (a.peer < b.peer ? -1 : 1));
  const [low, high] = places as [Place, Place];
  const owner = await scene.addPod({ place: high, change: "take no keys" });
  const drainer = await scene.addPod({ place: low, change: "pause before the first request" });
  await group.until("the second pod drains", async () => (await scene.drainer()) === drainer);
  const untilLogged = (line: string) => group.until(line, () => drainer.node.stderr.includes(line));

  const ledger = await scene.ledgerAt(owner, "removed");
  // A successor delivers the calls before an erasure. Before a discard the first call hangs, so all three still wait.
  const verb = how === "discard" ? "hang" : "write";
  const calls = await team.commit([{ ledger, verb }, { ledger }, { ledger }]);
  await untilLogged("the drainer pauses");
  if (isReplaced) {
    await group.until("a successor sends the first call", () => scene.countRuns(calls));
    if (how === "erasure") await scene.untilDrained();
  } else expect(await scene.countWaiting()).toBe(calls.length);
  await scene.remove(how, calls, owner);
  serviceOf(owner).signal("SIGUSR2");
  const runs = scene.countRuns(calls);

  drainer.node.signal("SIGCONT");
  await untilLogged("the late request has ended");
  expect((await scene.finish()).ledgers, "the actor does not exist").toEqual(new Map());
  await team.commit([{ ledger }]);
  expect((await scene.finish()).violations, group.report).toEqual([]);
  expect(scene.countRuns(calls), "no handler starts after the removal").toBe(runs);
}

POSTGRES.describe(
  "a paused drainer delivers no removed call, and a later call takes effect",
  () => {
    for (const how of ["erasure", "discard"] as const) {
      test(`${how}, while it is the only drainer`, () => removeDuringPause(how, false), TIMEOUT_MS);
      test(
        `${how}, after another node has taken over`,
        () => removeDuringPause(how, true),
        TIMEOUT_MS,
      );
    }
  },
);
