import { expect, test } from "bun:test";
import { RequestSlots, type SlotUser } from "../../../src/peers/lanes.ts";

const none = () => {};
const lane = (): SlotUser => ({ inFlight: 0, rule: { max: 5, least: 1 } });

function takeAll(slots: RequestSlots, of: SlotUser, retry = none): number {
  let taken = 0;
  while (slots.take(of, retry)) taken++;
  return taken;
}

test("a lane takes at most its own maximum", () => {
  const slots = new RequestSlots({ total: 100, ordinary: 100, shared: 50 });
  expect(takeAll(slots, lane())).toBe(5);
});

test("without free shared slots a lane still has its minimum, until all are taken", () => {
  const slots = new RequestSlots({ total: 12, ordinary: 12, shared: 10 });
  expect([lane(), lane()].map((each) => takeAll(slots, each))).toEqual([5, 5]);
  expect([lane(), lane(), lane()].map((each) => takeAll(slots, each))).toEqual([1, 1, 0]);
});

test("a lane that was rejected for others is informed of the next free slot", () => {
  const slots = new RequestSlots({ total: 5, ordinary: 5, shared: 5 });
  const busy = lane();
  takeAll(slots, busy);
  const waiting = lane();
  let retries = 0;
  const retry = () => {
    retries++;
    slots.take(waiting, retry);
  };
  expect(slots.take(waiting, retry)).toBe(false);
  slots.release(busy);
  expect([retries, waiting.inFlight]).toEqual([1, 1]);
  slots.release(waiting);
  expect(retries).toBe(1);
});

test("a reserved lane has its minimum when all others are at their maximum", () => {
  const slots = new RequestSlots({ total: 8, ordinary: 6, shared: 5 });
  expect([lane(), lane(), lane()].map((each) => takeAll(slots, each))).toEqual([5, 1, 0]);
  const reserved = (): SlotUser => ({ inFlight: 0, rule: { max: 4, least: 1, reserved: true } });
  expect([reserved(), reserved(), reserved()].map((each) => takeAll(slots, each))).toEqual([
    1, 1, 0,
  ]);
});
