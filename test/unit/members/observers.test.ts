import { expect, test } from "bun:test";
import { type MemberRecord, PeerState } from "../../../src/members/member.ts";
import { Observers } from "../../../src/members/observers.ts";
import { recordOf } from "../../simulation/swarm/swarm.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const clock = new ManualClock();

const a = recordOf("a:1", 1);
const b = recordOf("b:1", 1);
const viewer: MemberRecord = { ...recordOf("c:1", 1), state: PeerState.VIEWER };

/** Resolves when the background calls have ended. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

/** Notifies the observers of each list, and waits for their calls. */
async function notifyEach(observers: Observers, ...lists: MemberRecord[][]): Promise<void> {
  for (const members of lists) {
    observers.notify(members);
    await settled();
  }
}

const namesOf = (members: readonly MemberRecord[]) => members.map(({ name }) => name).join();

test("observers are called in order, in the background, with the latest state only", async () => {
  const told: string[] = [];
  const observers = new Observers(clock, () => {});
  observers.observe((members) => told.push(`first ${namesOf(members)}`), false);
  observers.observe((members) => told.push(`second ${namesOf(members)}`), false);
  observers.notify([a]);
  observers.notify([a, b]);
  expect(told).toEqual([]);
  await settled();
  expect(told).toEqual(["first a:1,b:1", "second a:1,b:1"]);
});

test("an observer that returns false, or was removed, is not called again", async () => {
  const told: string[] = [];
  const observers = new Observers(clock, () => {});
  observers.observe(() => told.push("once") < 0, false);
  const end = observers.observe(() => told.push("until ended"), false);
  await notifyEach(observers, [a]);
  end();
  await notifyEach(observers, [a, b]);
  expect(told).toEqual(["once", "until ended"]);
});

test("an observer that hangs or throws delays no other", async () => {
  const told: string[] = [];
  const errors: unknown[] = [];
  const observers = new Observers(clock, (error) => errors.push(error));
  observers.observe(() => new Promise(() => {}), false);
  observers.observe(() => {
    throw new Error("no");
  }, false);
  observers.observe((members) => told.push(namesOf(members)), false);
  await notifyEach(observers, [a], [a, b]);
  expect(told).toEqual(["a:1", "a:1,b:1"]);
  expect(errors.length).toBe(2);
});

test("a slow observer gets the state at the time of its next call", async () => {
  const told: string[] = [];
  let finish = () => {};
  const observers = new Observers(clock, () => {});
  observers.observe((members) => {
    told.push(namesOf(members));
    return new Promise<void>((resolve) => {
      finish = resolve;
    });
  }, false);
  await notifyEach(observers, [a], [b], [a, b]);
  expect(told).toEqual(["a:1"]);
  finish();
  await settled();
  expect(told).toEqual(["a:1", "a:1,b:1"]);
});

test("with participantsOnly, other changes cause no call; each call has all members", async () => {
  const told: string[] = [];
  const observers = new Observers(clock, () => {});
  observers.observe((members) => told.push(namesOf(members)), true);
  await notifyEach(observers, [a], [a, viewer], [a, b, viewer], [a, b]);
  expect(told).toEqual(["a:1", "a:1,b:1,c:1"]);
});

test("with participantsOnly, a participant's new address causes a call", async () => {
  const told: string[] = [];
  const observers = new Observers(clock, () => {});
  await notifyEach(observers, [a]);
  observers.observe(([member]) => told.push(member?.address ?? ""), true);
  await notifyEach(observers, [a], [{ ...a, version: 1 }], [{ ...a, address: "moved:1" }]);
  expect(told).toEqual(["moved:1"]);
});
