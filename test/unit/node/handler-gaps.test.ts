import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "bun:test";
import { HandlerSetSchema } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { findHandlerGaps, ROLLOUT_MS } from "../../../src/node/handlers/handler-gaps.ts";

type Fields = Omit<MessageInitShape<typeof HandlerSetSchema>, "$typeName">;

const OLD = { ageMs: ROLLOUT_MS };
const states = (...prefixes: string[]) => ({ states: prefixes.map((prefix) => ({ prefix })) });

/** The gaps among owners of keys at `n:0`, `n:1`, …, each as its cause and problem. */
function gapsOf(...processes: Fields[]): string[] {
  const all = processes.map((fields, i) => ({
    ...create(HandlerSetSchema, { roles: ["keys"], ...fields }),
    address: `n:${i}`,
  }));
  return findHandlerGaps(all).map(({ cause, problem }) => `${cause}: ${problem}`);
}

test("owners with the same handlers have no gap, whatever a process of another role has", () => {
  const owner = { ...states("a/", "b/"), handlers: ["onKey"] };
  expect(gapsOf(owner, owner, { roles: ["leadership"], handlers: ["onSend"] })).toEqual([]);
});

test("handlers of streams are compared only among processes whose release reports them", () => {
  const roles = ["leadership", "broadcasts", "streams", "streamBroadcasts"];
  const having = { roles, handlers: ["onStream", "onStreamBroadcast"] };
  expect(gapsOf(having, { roles: ["leadership", "broadcasts"] })).toEqual([]);
  expect(gapsOf(having, { roles })).toEqual([
    "rollout: n:1 lacks onStream, which n:0 has",
    "rollout: n:1 lacks onStreamBroadcast, which n:0 has",
  ]);
});

test("owners without a common prefix are two services from the start", () => {
  expect(gapsOf({ name: "web", ...states("a/", "b/") }, { handlers: ["onKey"] })).toEqual([
    'services: n:1 lacks the handler of "a/" and the handler of "b/", which "web" on n:0 has',
    'services: "web" on n:0 lacks onKey, which n:1 has',
  ]);
});

test("a new prefix is a rollout until both kinds have run side by side for 15 minutes", () => {
  const [before, after] = [{ ...states("a/"), ...OLD }, states("a/", "b/")];
  expect(gapsOf(before, after)).toEqual(['rollout: n:0 lacks the handler of "b/", which n:1 has']);
  expect(gapsOf(before, after, { ...after, ...OLD })).toEqual([
    'lasting: n:0 lacks the handler of "b/", which n:1 and 1 more have',
  ]);
});

test("a rollout that adds one prefix and removes another is no second service", () => {
  const gaps = gapsOf({ ...states("a/", "b/"), ...OLD }, states("a/", "c/"));
  expect(gaps).toEqual(Array(2).fill(expect.stringMatching(/^rollout: /)));
});

test("an older version and a missing alarm handler are gaps among the prefix's handlers", () => {
  const handler = (version: number, handlesAlarm: boolean) => ({
    states: [{ prefix: "a/", version, handlesAlarm }],
  });
  expect(gapsOf(handler(0, true), handler(3, false), handler(2, true))).toEqual([
    'rollout: n:1 lacks the alarm handler of "a/", which n:0 and 1 more have',
    'rollout: n:0 and n:2 lack version 3 of "a/" (in place of 1 or 2), which n:1 has',
  ]);
});

test("--on-key lacks a prefix only beside another such node that names it", () => {
  const forwarder = (...prefixes: string[]) => ({ forwardsKeys: true, ...states(...prefixes) });
  expect(gapsOf(forwarder(), { ...states("a/"), handlers: ["onKey"] })).toEqual([]);
  expect(gapsOf(forwarder("a/"), forwarder("b/"))).toEqual([
    'services: n:1 lacks the handler of "a/", which n:0 has',
    'services: n:0 lacks the handler of "b/", which n:1 has',
  ]);
});

test("300 owners with many prefixes give a few short lines, the worst first", () => {
  const many = states(...Array.from({ length: 20 }, (_, i) => `p${i}/`));
  const other = states("z/");
  expect(gapsOf(...Array(150).fill(many), ...Array(150).fill(other))[0]).toBe(
    'services: n:150, n:151 and 148 more lack the handler of "p0/", the handler of "p1/", the handler of "p10/" and 17 more, which n:0 and 149 more have',
  );
  const unlike = Array.from({ length: 299 }, (_, i) => states("a/", `b${i}/`));
  const gaps = gapsOf(...unlike, other);
  expect([gaps.length, gaps[0]]).toEqual([5, expect.stringMatching(/^services: /)]);
});
