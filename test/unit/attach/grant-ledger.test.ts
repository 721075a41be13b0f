import { beforeEach, expect, test } from "bun:test";
import { GrantLedger } from "../../../src/attach/grant-ledger.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const claim = { shard: 3, token: 7 };
const nextClaim = { shard: 3, token: 8 };
const uses = () => "7";
const omits = () => undefined;

let clock: ManualClock;
let ledger: GrantLedger<string>;
let ended: number[];

beforeEach(() => {
  clock = new ManualClock();
  ended = [];
  ledger = new GrantLedger({
    clock,
    protections: true,
    onChange() {},
    onEnded: (claims) => ended.push(...claims.map(({ token }) => token)),
  });
  ledger.list("a", 5n, [claim], 900);
});

test("a request confirms nothing before its process has applied the first response with the grant", () => {
  ledger.confirm("a", 4n, omits);
  expect([ended, ledger.list("a", 6n, [claim], 900)]).toEqual([[], [claim]]);
  ledger.confirm("a", 5n, omits);
  expect(ended).toEqual([7]);
});

test("another process confirms nothing, and neither does a request that lists the token", () => {
  ledger.confirm("b", 9n, omits);
  ledger.confirmAll("b");
  ledger.confirm("a", 9n, uses);
  expect(ended).toEqual([]);
  ledger.confirm("a", 9n, () => "6");
  expect(ended).toEqual([7]);
});

test("a grant stays open until the latest end of any response, by a clock that is a tenth slow", () => {
  clock.pass(100);
  ledger.list("a", 6n, [claim], 90);
  clock.pass(899);
  expect(ended).toEqual([]);
  clock.pass(1);
  expect([ended, clock.timers.size]).toEqual([[7], 0]);
});

test("an omitted token is never listed again, and gains no time", () => {
  ledger.list("a", 6n, [], 900);
  expect([ledger.list("a", 7n, [claim], 9_000), ledger.awaits("a")]).toEqual([[], true]);
  clock.pass(1_000);
  expect([ended, ledger.isSpent(claim)]).toEqual([[7], true]);
  expect(["a", "b"].flatMap((process) => ledger.list(process, 8n, [claim], 900))).toEqual([]);
});

test("the next token of a shard is granted only after the end of the open grant", () => {
  expect(ledger.list("b", 1n, [nextClaim], 900)).toEqual([]);
  ledger.confirmAll("a");
  expect(ledger.list("b", 2n, [nextClaim], 900)).toEqual([nextClaim]);
});

test("a process uses a grant from the request that lists it until the withdrawal", () => {
  expect(ledger.userOf(claim)).toBeNull();
  ledger.confirm("a", 5n, uses);
  expect([ledger.userOf(claim), ledger.userOf(nextClaim)]).toEqual(["a", null]);
  ledger.withdrawAll();
  expect(ledger.userOf(claim)).toBeNull();
});
