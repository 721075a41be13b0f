import { expect, test } from "bun:test";
import { Announcements } from "../../../src/owners/announcements.ts";

const joined = { address: "a", endpoint: "a", incarnation: 1, missing: [], revision: 1 };
const left = { ...joined, endpoint: null, revision: 2 };

test("an announcement outlasts a read that was sent before it, and ends with the next", () => {
  const announcements = new Announcements();
  announcements.add(joined, 10);
  announcements.onRead([], 9);
  expect(announcements.others).toEqual([joined]);
  announcements.onRead([], 11);
  expect(announcements.others).toEqual([]);
});

test("a late announcement replaces neither a later one nor a later row", () => {
  const announcements = new Announcements();
  announcements.onRead([joined], 0);
  announcements.add(left, 1);
  announcements.add(joined, 2);
  expect(announcements.others).toEqual([left]);
  announcements.onRead([left], 3);
  announcements.add(joined, 4);
  expect(announcements.others).toEqual([left]);
});

test("a new process at an address is listed beside the session of the former one", () => {
  const announcements = new Announcements();
  const restarted = { ...joined, incarnation: 2 };
  announcements.onRead([left], 0);
  announcements.add(restarted, 1);
  expect(announcements.others).toEqual([left, restarted]);
});
