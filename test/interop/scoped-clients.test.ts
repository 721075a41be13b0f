// Each client's own tests of keys, locks, semaphores, schedules, topics and calls to actors, with a token that has a scope.
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { connect } from "../../src/client/node.ts";
import { actor, Integer, method } from "../../src/index.ts";
import { CASES } from "../kit/cluster-suite/cases.ts";
import { type CaseTools, clientsOf, runCase } from "../kit/cluster-suite/run-cases.ts";
import { SuiteCluster } from "../kit/cluster-suite/suite-cluster.ts";
import { PYTHON_TOOL } from "../kit/python.ts";
import { failureOf } from "../kit/wait.ts";
import { BINARY } from "../process/processes.ts";
import { GO_CLIENT } from "./go-kit.ts";

setDefaultTimeout(600_000);

const PYTHON_TESTS = join(import.meta.dir, "../../clients/python/tests");
const FOREIGN_SCOPE = "rw:other/*";

/** Rights for each word with which a text in these files begins, as a name and as a prefix. */
async function rightsFor(folder: string, files: readonly string[], more: readonly string[] = []) {
  const sources = await Promise.all(files.map((file) => Bun.file(join(folder, file)).text()));
  const words = sources.join().match(/(?<=")(?!hedge|schedule\b)[a-z][\w-]*(?=["/])/g) ?? [];
  return [...new Set([...words, ...more])].map((word) => `rw:${word} rw:${word}/*`).join(" ");
}

describe("TypeScript", () => {
  const token = "a-token-with-a-scope-0123456789";
  const Counter = actor({
    prefix: "shop/counters/",
    initial: { count: 0 },
    methods: { add: method([Integer], (counter, _step, amount) => (counter.count += amount)) },
  });
  let cluster: SuiteCluster;
  beforeAll(async () => {
    const http = { listen: "127.0.0.1:0", tokens: `scope shop ${token} rw:shop/*` };
    cluster = await SuiteCluster.start({
      http,
      actors: [Counter],
      statePrefixes: [Counter.prefix],
    });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());
  const withScope: typeof connect = (addresses, options) =>
    connect(addresses, { token, ...options });
  const worldOf = (tools: CaseTools) =>
    clientsOf(cluster.urls, { ...tools, name: `shop/${tools.name}` });

  // One sends to the leader. The other deletes the empty prefix, which is `forbidden` before it is invalid.
  const leftOut = /^(messages reach the leader|a wrong argument fails)/;
  for (const [title, check] of Object.entries(CASES)) {
    if (!leftOut.test(title))
      test(title, () => runCase(withScope, (tools) => check(worldOf(tools))));
  }

  test("a client calls, reads and watches an actor", () =>
    runCase(withScope, async (tools) => {
      const counter = worldOf(tools).a.actor(Counter, "1");
      expect([await counter.add(2), await counter.state()]).toEqual([2, { count: 2 }]);
      for await (const state of counter.watch()) return expect(state).toEqual({ count: 2 });
    }));

  test("control: a name outside the scope is forbidden", () =>
    runCase(withScope, async (tools) => {
      const failure = await failureOf(worldOf(tools).a.put("other/a", "v"));
      expect(failure).toMatchObject({ code: "forbidden", key: "other/a" });
    }));
});

describe("Python", () => {
  const files = ["threads", "asyncio", "update", "topics", "actors"].map(
    (each) => `test_${each}.py`,
  );
  /** These need a full token, bring their own, or watch a prefix that no scope can have. */
  const leftOut = [
    "each_kind_of_message",
    "skip_self",
    "token",
    "ends_a_blocked_watch",
    "a_watch_continues_after_a_canceled_read",
    "aclose_ends_a_waiting_watch",
    "lost_ephemeral_keys",
    "forked_child",
  ];
  const pytest = async (rights: string, selection: string) => {
    const paths = files.map((file) => `tests/${file}`);
    const tested = await $`${PYTHON_TOOL} pytest ${paths} -k ${selection} --tb=short 2>&1`
      .env({ ...process.env, TEST_BINARY: BINARY, TEST_SCOPE: rights })
      .nothrow()
      .quiet();
    return { code: tested.exitCode, report: tested.text() };
  };

  test("its tests pass with threads and with asyncio", async () => {
    const rights = await rightsFor(PYTHON_TESTS, [...files, "shop.py"]);
    const { code, report } = await pytest(rights, `not (${leftOut.join(" or ")})`);
    expect(code, report).toBe(0);
    expect(Number(/(\d+) passed/.exec(report)?.[1])).toBeGreaterThan(35);
  });

  test("control: with another scope they fail", async () => {
    const { report } = await pytest(FOREIGN_SCOPE, "a_put_is_read_back");
    expect(report).toContain('the scope tests may not read "a"');
  });
});

describe("Go", () => {
  const files = ["keys", "claims", "update", "topics", "watches", "actors"].map(
    (each) => `${each}_test.go`,
  );
  /** These list all locks, send to the leader, or watch a prefix that no scope can have. */
  const leftOut = [
    "TestEphemeralKeysArePutAgainAfterLossAndEndWithClient",
    "TestLostResponseWritesOnceAndNeverRepeatsWriteWithoutID",
    "TestSleepingConsumerLeavesTheFeedDelaysNoOtherAndGetsEveryVersion",
  ];
  const goTest = async (rights: string, names: readonly string[]) => {
    const tested =
      await $`go test -vet off -count 1 -parallel 8 -v -run ${`^(${names.join("|")})$`} . 2>&1`
        .cwd(GO_CLIENT)
        .env({ ...process.env, TEST_BINARY: BINARY, TEST_SCOPE: rights })
        .nothrow()
        .quiet();
    return { code: tested.exitCode, report: tested.text() };
  };

  test("its tests pass", async () => {
    const source = await $`cat ${files}`.cwd(GO_CLIENT).text();
    const names = source.match(/(?<=^func )Test\w+(?=\(t )/gm) ?? [];
    const numbered = Array.from({ length: 100 }, (_, i) => `name${i}`);
    const rights = await rightsFor(
      GO_CLIENT,
      [...files, "actorkit_test.go"],
      [...names, ...numbered, "t".repeat(1_024)],
    );
    const selected = names.filter((name) => !leftOut.includes(name));
    const { code, report } = await goTest(rights, selected);
    expect(code, report.replace(/^\s*(=== |--- PASS).*\n/gm, "")).toBe(0);
    expect(selected.filter((name) => !report.includes(`--- PASS: ${name} (`))).toEqual([]);
  });

  test("control: with another scope they fail", async () => {
    const { report } = await goTest(FOREIGN_SCOPE, ["TestPutWithOutdatedVersionConflicts"]);
    expect(report).toContain('the scope tests may not write "cas"');
  });
});
