import { expect, test } from "bun:test";
import type { OwnedChange } from "../../../../src/api/owners.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { MemberObservers } from "../../../../src/portable/members/member-observers.ts";
import { OwnedObservers } from "../../../../src/portable/members/owned-observers.ts";

const member = (name: string) => ({ name, address: name });

function memberObservers() {
  const seen: string[] = [];
  const onError = (error: unknown) => void seen.push(`${error}`);
  const observers = new MemberObservers({ now: () => 0 }, onError, () => false);
  const observer = (members: readonly { name: string }[]) =>
    seen.push(members.map(({ name }) => name).join());
  return { observers, observer, seen };
}

test.each([false, true])(
  "with participantsOnly %p, the present members reach only the new observer, after observe has returned",
  async (participantsOnly) => {
    const { observers, observer, seen } = memberObservers();
    observers.observe(() => seen.push("other"), false);
    observers.observe(observer, participantsOnly, [member("a")]);
    expect(seen).toEqual([]);
    await Bun.sleep(0);
    expect(seen).toEqual(["a"]);
  },
);

test("without present members, the first call has the first list", async () => {
  const { observers, observer, seen } = memberObservers();
  observers.observe(observer, true, []);
  await Bun.sleep(0);
  observers.notify([member("a")]);
  await Bun.sleep(0);
  expect(seen).toEqual(["a"]);
});

/** Each key is the number of its shard. */
function ownedObservers() {
  const seen: string[] = [];
  const observer = ({ gained, lost }: OwnedChange) => {
    const keysIn = (set: OwnedChange["gained"]) => ["1", "2"].filter((key) => set.has(key));
    seen.push(`+${keysIn(gained)} -${keysIn(lost)}`);
  };
  return { observers: new OwnedObservers(silentLogger, Number), observer, seen };
}

test("a loss before the first call is part of the present keys, and later ones follow", async () => {
  const { observers, observer, seen } = ownedObservers();
  const held = [{ shard: 1 }, { shard: 2 }];
  observers.observe(observer, () => held);
  observers.notify([], held.splice(1));
  await Bun.sleep(0);
  observers.notify([], held);
  expect(seen).toEqual(["+1 -", "+ -1"]);
});

test("an observer that is removed at once, or owns nothing, gets no first call", async () => {
  const { observers, observer, seen } = ownedObservers();
  observers.observe(
    (change) => observer(change),
    () => [{ shard: 1 }],
  )();
  observers.observe(observer, () => []);
  await Bun.sleep(0);
  observers.notify([{ shard: 2 }], []);
  expect(seen).toEqual(["+2 -"]);
});
