import { expect, test } from "bun:test";
import { type Participant, Participants } from "../../../src/owners/participants.ts";
import { Machine } from "../../simulation/world/machine.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";

const participant = (endpoint: string): Participant => ({
  address: endpoint,
  endpoint,
  incarnation: 1,
  missing: [],
});

test("a node is added although another node's former session ends at the same time", () => {
  const scheduler = new Scheduler();
  let settled: readonly Participant[] = [];
  const participants = new Participants(new Machine(scheduler), (now) => (settled = now));
  const [a, b, c] = [participant("a"), participant("b"), participant("c")];
  participants.update([a, b, b]);
  scheduler.runUntil(2_000);
  participants.update([a, b, c]);
  scheduler.runUntil(4_000);
  expect(settled).toEqual([a, b, c]);
});
