import { expect, test } from "bun:test";
import {
  alarmViolations,
  callViolations,
  DOOMED,
  type LedgerCall,
  type LedgerHistory,
  parseLine,
} from "./checks.ts";

const reply = (stepId: string) => ({ stepId, isRejection: false });
const rejection = (stepId: string) => ({ stepId, isRejection: true });
const kindsOf = (violations: string[]) => violations.map((text) => text.split(":")[0]);

function call(
  label: string,
  verb: LedgerCall["verb"],
  fields: Partial<LedgerCall> = {},
): LedgerCall {
  return { key: "k", label, verb, alarm: "renew", delayMs: 10, results: [], ...fields };
}

/** `listed`: the names of the stored alarms. A failed one ends with "!". */
function history(calls: LedgerCall[], lines: string[], listed: string[] = []): LedgerHistory {
  const alarms = listed.map((name) => ({
    key: "k",
    name: name.replace("!", ""),
    isFailed: name.endsWith("!"),
  }));
  return { calls, ledgers: new Map([["k", lines.map(parseLine)]]), alarms };
}

test.each([
  ["one step and equal replies", "write", [reply("a"), reply("a")], ["a c 1"], []],
  ["no step and equal rejections", "reject", [rejection("a"), rejection("a")], [], []],
  ["two steps", "write", [reply("b")], ["a c 1", "b c 2"], ["50 doubled"]],
  ["a reply and no step", "write", [reply("a")], ["b other 1"], ["50 lost"]],
  ["a step and no result", "write", [], ["a c 1"], ["50 no result"]],
  ["two replies", "write", [reply("a"), reply("b")], ["a c 1"], ["50 other result"]],
  ["the reply of a discarded step", "write", [reply("a")], ["b c 1"], ["50 other result"]],
  ["two rejections", "reject", [rejection("a"), rejection("b")], [], ["50 other result"]],
  [
    "a rejection that becomes a reply",
    "reject",
    [rejection("a"), reply("a")],
    [],
    ["50 other result"],
  ],
  [
    "a rejection and a step",
    "reject",
    [rejection("a")],
    ["a c 1"],
    ["44 stored despite its rejection"],
  ],
] as const)("a call with %s", (_, verb, results, lines, kinds) => {
  const calls = [call("c", verb, { results: [...results] })];
  expect(kindsOf(callViolations(history(calls, [...lines])))).toEqual([...kinds]);
});

const CALLS = [
  call("set", "set"),
  call("later", "set", { delayMs: 50 }),
  call("cancel", "cancel"),
  call("other", "cancel", { alarm: "remind" }),
  call("doom", "set", { alarm: DOOMED }),
];

test.each([
  ["fires at its time, beside one that fails", ["a doom 0", "b set 0", "c renew 10"], [DOOMED], []],
  ["is canceled", ["a set 0", "b cancel 20"], [], []],
  ["is shown as failed", ["a set 0"], ["renew!"], []],
  ["fires before its time", ["a set 0", "b renew 9"], [], ["49 early"]],
  ["fires at its replaced time", ["a set 0", "b later 1", "c renew 10"], [], ["49 early"]],
  ["fires twice", ["a set 0", "b renew 10", "c renew 11"], [], ["49 misfired"]],
  ["fires after its cancellation", ["a set 0", "b cancel 1", "c renew 10"], [], ["49 misfired"]],
  ["ends with another name", ["a set 0", "b other 1"], [], ["49 lost"]],
  ["stays pending", ["a set 0"], ["renew"], ["49 never fired"]],
  ["stays after it has fired", ["a set 0", "b renew 10"], ["renew"], ["49 left over"]],
  ["fails and disappears", ["a doom 0"], [], ["49 lost"]],
  [
    "fails and changes the state",
    ["a doom 0", `b ${DOOMED} 10`],
    [],
    ["49 stored despite its failure"],
  ],
] as const)("an alarm that %s", (_, lines, listed, kinds) => {
  expect(kindsOf(alarmViolations(history(CALLS, [...lines], [...listed])))).toEqual([...kinds]);
});
