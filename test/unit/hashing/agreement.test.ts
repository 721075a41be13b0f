import { describe, expect, spyOn, test } from "bun:test";
import { compareUtf8, Roster, type ShardNode } from "../../../src/hashing/node.ts";
import type { Sharder } from "../../../src/hashing/sharder.ts";
import { ALL, keys, numbered } from "./kit.ts";

/** Returns the keys whose owners differ in two sharders. Both know the same nodes, but learn of them in other ways. */
function disputedKeys(create: () => Sharder): string[] {
  const nodes = numbered(12);
  const [veteran, newcomer] = [create(), create()];
  for (const end of [4, 7, 9, 12]) veteran.update(nodes.slice(Math.max(0, end - 6), end));
  newcomer.update(nodes.slice(6).toReversed());
  return keys(200).filter((key) => veteran.owner(key).name !== newcomer.owner(key).name);
}

/** Sharders hash each node's slot instead of its name. A slot depends on the order in which the nodes came. */
function hashSlots(): Disposable {
  const { seatsIn } = Roster.prototype;
  return spyOn(Roster.prototype, "seatsIn").mockImplementation(function (
    this: Roster<ShardNode>,
    view,
  ) {
    const seats = seatsIn.call(this, view).map((seat) => ({ ...seat, key: `${seat.slot}` }));
    return seats.sort((a, b) => compareUtf8(a.key, b.key));
  });
}

describe.each([...ALL])("$name", ({ fast }) => {
  test("sharders that know the same nodes name the same owners, whatever their history", () => {
    expect(disputedKeys(fast)).toEqual([]);
  });

  test("control: if a node's position depends on when it came, they disagree", () => {
    using _ = hashSlots();
    expect(disputedKeys(fast)).not.toEqual([]);
  });
});
