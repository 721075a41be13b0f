// Puts with `ifVersion` or `fence`.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { PutOptions } from "../../../src/api/keys.ts";
import { MAX_KEY_BYTES } from "../../../src/limits.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

const put = (node: SimulatedNode, value: string, options: PutOptions) =>
  story.outcome(node.core.log.put("key", value, options));
const history = (): string[] => {
  const { core } = story.cluster.nodes.find(({ machine }) => machine.alive) as SimulatedNode;
  const entries = story.value(core.log.get("key", { limit: -1 }));
  return entries.map(({ value }) => value).toReversed();
};
/** Takes a user's lock over. Returns the new token. */
const takeOver = (expectedToken: number | null): number => {
  const { lock } = story.cluster.database.connect();
  const attempt = { name: "theirs", writer: "app:1", leaseMs: 1_000, minAgeMs: 0, expectedToken };
  const taken = story.value(lock.acquire(attempt));
  if (taken.kind !== "acquired") throw new Error("refused");
  return taken.token;
};

test("a put through any node is written if `ifVersion` is the newest version, and otherwise its error names that", () => {
  story = new Story();
  story.settledLeader();
  let version = "";
  for (const [i, node] of story.cluster.nodes.entries()) {
    const { value, error } = put(node, `v${i}`, { ifVersion: version });
    expect(error).toBeNull();
    version = value?.id ?? "";
  }
  for (const node of story.cluster.nodes) {
    for (const ifVersion of ["", "no such"]) {
      const { error } = put(node, "late", { ifVersion });
      expect(error).toMatchObject({ code: "conflict", current: version });
    }
  }
  expect(history()).toEqual(["v0", "v1", "v2"]);
});

test("of concurrent puts on one version one succeeds, and the others get a conflict", () => {
  story = new Story({ nodes: 5 });
  story.settledLeader();
  const calls = story.cluster.nodes.map(({ core }, i) =>
    core.log.put("key", `v${i}`, { id: `id-${i}`, ifVersion: "" }),
  );
  const errors = calls.map((call) => story.outcome(call).error);
  const won = errors.indexOf(null);
  expect(history()).toEqual([`v${won}`]);
  for (const [i, error] of errors.entries()) {
    if (i !== won) expect(error).toMatchObject({ code: "conflict", current: `id-${won}` });
  }
});

test("puts of one caller to one key keep their order, with and without conditions", () => {
  story = new Story();
  const { core } = story.settledLeader();
  const calls = [
    core.log.put("key", "a", { id: "1", ifVersion: "" }),
    core.log.put("key", "b", { id: "2", ifVersion: "1" }),
    core.log.put("key", "c", { id: "3" }),
    core.log.put("key", "d", { id: "4", ifVersion: "2" }),
    core.log.put("key", "e", { id: "5", ifVersion: "3" }),
  ];
  const codes = calls.map((call) => story.outcome(call).error?.code ?? "ok");
  expect(codes).toEqual(["ok", "ok", "ok", "conflict", "ok"]);
  expect(history()).toEqual(["a", "b", "c", "e"]);
});

test("a conditional put is repeated after a lost response: it succeeds, even if its version was replaced", () => {
  story = new Story();
  const [leader, caller] = story.leaderFirst();
  const { network } = story.cluster;
  network.cut(leader.address, caller.address);
  const call = { id: "1", ifVersion: "", timeoutMs: 500 };
  expect(put(caller, "a", call).error?.code).toBe("timeout");
  expect(put(leader, "b", { ifVersion: "1" }).error).toBeNull();
  network.healAll();
  expect(put(caller, "a", call).value?.id).toBe("1");
  const { error } = put(caller, "other", call);
  expect([error?.code, error?.current]).toEqual(["conflict", undefined]);
  expect(history()).toEqual(["a", "b"]);
});

test("the leader's response is lost: the node repeats the put, also at the next leader", () => {
  for (const end of ["heal", "crash"] as const) {
    story = new Story();
    const [leader, caller] = story.leaderFirst();
    story.cluster.network.cut(leader.address, caller.address);
    const call = caller.core.log.put("key", "a", { ifVersion: "", timeoutMs: 20_000 });
    story.pass(3_500);
    if (end === "crash") story.cluster.crash(leader);
    else story.cluster.network.healAll();
    expect(story.outcome(call).error).toBeNull();
    expect(history()).toEqual(["a"]);
  }
});

test("the store's response is lost: the leader commits again, and finds its own write", () => {
  story = new Story();
  const { core } = story.settledLeader();
  story.cluster.storeFaults.lostReply = 1;
  const call = core.log.put("key", "a", { ifVersion: "", timeoutMs: 8_000 });
  const other = core.log.put("key", "b", { ifVersion: "", timeoutMs: 8_000 });
  const replacing = core.log.put("-", "a", { noAppend: true, ifVersion: "" });
  story.pass(500);
  story.cluster.storeFaults.lostReply = 0;
  expect(story.outcome(call).error).toBeNull();
  expect(story.outcome(other).error?.code).toBe("conflict");
  expect(history()).toEqual(["a"]);
  // A `-` row has no id: it may be a direct write that has won the same condition.
  expect(story.outcome(replacing).error?.code).toBe("outcome_unknown");
});

test("the repetition of a noAppend put does not replace a direct put that followed its first attempt", () => {
  story = new Story();
  const [leader, follower] = story.leaderFirst();
  story.cluster.storeFaults.lateMs = (_, what) => (what === "commit answer" ? Infinity : 0);
  const older = leader.core.log.put("key", "older", { noAppend: true });
  story.pass(100);
  story.cluster.storeFaults.lateMs = () => 0;
  expect(history()).toEqual(["older"]);
  expect(put(follower, "newer", { noAppend: true, directWrite: true }).error).toBeNull();
  const { error } = story.outcome(older);
  expect(history()).toEqual(["newer"]);
  expect(error?.code).toBe("outcome_unknown");
});

test("a put with a lock's token is written while the lock has this token, and fenced afterwards", () => {
  story = new Story();
  story.settledLeader();
  const former = takeOver(null);
  for (const [i, node] of story.cluster.nodes.entries()) {
    const fence = { name: "theirs", token: `${former}` };
    expect(put(node, `v${i}`, { fence }).error).toBeNull();
  }
  const current = takeOver(former);
  for (const node of story.cluster.nodes) {
    const late = put(node, "late", { fence: { name: "theirs", token: `${former}` } });
    expect(late.error?.code).toBe("fenced");
    expect(late.tookMs).toBeLessThan(100);
  }
  const fence = { name: "theirs", token: `${current}` };
  expect(put(story.follower(), "new", { fence }).error).toBeNull();
  expect(history()).toEqual(["v0", "v1", "v2", "new"]);
  expect(story.observer.tokens.length).toBe(1);
});

test.each(["before", "after"])(
  "a former holder's put is fenced, although it shares a commit with the holder's put and comes %s it",
  (order) => {
    story = new Story();
    const { core } = story.settledLeader();
    const former = takeOver(null);
    const current = takeOver(former);
    const tokens = order === "before" ? [former, current] : [current, former];
    const puts = tokens.map((token) =>
      core.log.put("key", `${token}`, { fence: { name: "theirs", token: `${token}` } }),
    );
    story.value(Promise.allSettled(puts));
    expect(puts.map((each) => story.outcome(each).error?.code ?? "written")).toEqual(
      tokens.map((token) => (token === former ? "fenced" : "written")),
    );
    expect(history()).toEqual([`${current}`]);
  },
);

test("a put with the leader lock's token is fenced after a change of leader", () => {
  story = new Story();
  const [former, follower] = story.leaderFirst();
  const fenceOf = ({ core }: SimulatedNode) => ({
    name: "hedge/spindle/lockname/simulated",
    token: core.token as string,
  });
  const fence = fenceOf(former);
  expect(put(follower, "a", { fence }).error).toBeNull();
  story.cluster.crash(former);
  const next = story.settledLeader(2 * LEASE_MS);
  expect(put(next, "b", { fence }).error?.code).toBe("fenced");
  expect(put(next, "b", { fence: fenceOf(next) }).error).toBeNull();
  expect(history()).toEqual(["a", "b"]);
});

test("a directWrite keeps its conditions", () => {
  story = new Story();
  const [, node] = story.leaderFirst();
  const direct = (value: string, ifVersion: string, id: string) =>
    put(node, value, { directWrite: true, ifVersion, id });
  expect(direct("a", "", "1").error).toBeNull();
  expect(direct("b", "", "2").error).toMatchObject({ code: "conflict", current: "1" });
  expect(direct("b", "1", "2").error).toBeNull();
  expect(direct("a", "", "1").error).toBeNull();
  const fence = { name: "theirs", token: `${takeOver(null)}` };
  expect(put(node, "c", { directWrite: true, fence }).error).toBeNull();
  takeOver(Number(fence.token));
  expect(put(node, "d", { directWrite: true, fence }).error?.code).toBe("fenced");
  expect(history()).toEqual(["a", "b", "c"]);
  // The checker takes a writer that does not lead for a former leader.
  story.observer.violations.length = 0;
});

test("invalid conditions are rejected", () => {
  story = new Story();
  const [, node] = story.leaderFirst();
  for (const token of ["", "0", "-1", "1.5", "12345678901234567", "abc"]) {
    const { error } = put(node, "a", { fence: { name: "theirs", token } });
    expect(error?.code).toBe("invalid_argument");
  }
  expect(put(node, "a", { fence: { name: "", token: "1" } }).error?.code).toBe("invalid_argument");
  expect(put(node, "a", { ifVersion: "i".repeat(MAX_KEY_BYTES + 1) }).error?.code).toBe(
    "too_large",
  );
  expect(history()).toEqual([]);
});

test.each(["limit=3", "i".repeat(200)])("`ifVersion` may be another program's id (%#)", (id) => {
  story = new Story();
  const [leader, follower] = story.leaderFirst();
  story.recordTrace();
  for (const [key, node] of Object.entries({ a: leader, b: follower })) {
    story.cluster.database.insertLogRow(key, id, "theirs", "elsewhere");
    const replace = () => story.outcome(node.core.log.put(key, "ours", { ifVersion: id }));
    const { value, error } = replace();
    expect(error).toBeNull();
    expect(replace().error).toMatchObject({ code: "conflict", current: value?.id });
  }
  // A leader of 0.11.0 would refuse the other writes of the request too.
  expect(story.count(/LogService\/Commit$/)).toBe(0);
});

test.each([
  ["-", "outcome_unknown"],
  ["", "outcome_unknown"],
  ["an older id", "conflict"],
] as const)(
  "if an attempt is lost, a put with ifVersion %p that is refused ends with %s",
  (ifVersion, code) => {
    story = new Story();
    const [leader, follower] = story.leaderFirst();
    put(leader, "first", {});
    story.cluster.network.cut(follower.address, leader.address);
    const refused = follower.core.log.put("key", "second", { ifVersion });
    story.pass(10);
    story.cluster.network.healAll();
    expect(story.outcome(refused).error?.code).toBe(code);
  },
);
