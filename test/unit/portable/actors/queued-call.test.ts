import { expect, test } from "bun:test";
import { z } from "zod";
import { actor, Integer, method, queuedCall, Rejected } from "../../../../src/index.ts";
import { offlineActor, runQueuedCall } from "../../../../src/testing/index.ts";
import { failureOf } from "../../../kit/wait.ts";
import { callerOf } from "./actor-kit.ts";

const failingSchema = { "~standard": { validate: () => Promise.reject(new Error("broken")) } };
const Tab = actor({
  prefix: "tabs/",
  initial: { cents: 0 },
  methods: {
    add: method([Integer, z.string().optional()], (tab, _step, cents) => {
      if (cents < 0) throw new Rejected("negative");
      tab.cents += cents;
    }),
    audit: method([failingSchema], () => {}),
  },
});

test("a queued call has the key and the message of a direct call", async () => {
  const sent: string[] = [];
  const tab = callerOf(Tab, async (message) => `${sent.push(message)}`).handle();
  for (const note of ["\0 é '", undefined]) {
    await tab.add(5, note);
    expect(queuedCall(Tab, "7").add(5, note)).toEqual([tab.key, `${sent.at(-1)}`]);
  }
});

test("a wrong id or argument throws before anything can be queued", () => {
  const { add } = queuedCall(Tab, "7");
  expect(() => queuedCall(Tab, "")).toThrow("the id is empty");
  expect(() => add(Number.NaN)).toThrow("add: argument 1");
  // @ts-expect-error: a string is no integer
  expect(() => add("5")).toThrow("queuedCall: add: argument 1: expected an integer");
  // @ts-expect-error: an argument is missing
  expect(() => add()).toThrow("expected 2 arguments, got 0");
  // @ts-expect-error: the third argument has no parameter
  expect(() => add(1, "", 2)).toThrow("expected 2 arguments, got 3");
});

test("an offline actor runs its own queued calls, and throws the errors of direct calls", async () => {
  const tab = offlineActor(Tab, { id: "7" });
  await runQueuedCall(tab, queuedCall(Tab, "7").add(5));
  for (const [call, code] of [
    [queuedCall(Tab, "7").add(-1), "rejected"],
    [queuedCall(Tab, "7").audit(1 as never), "handler_failed"], // only the owner awaits an async schema
    [["tabs/7", '{"method":"pay"}'], "no_handler"],
    [queuedCall(Tab, "8").add(1), "invalid_argument"],
    [queuedCall(Tab, "7") as never, "invalid_argument"],
  ] as const)
    expect(await failureOf(runQueuedCall(tab, call))).toMatchObject({ code });
  expect(tab.state).toEqual({ cents: 5 });
});
