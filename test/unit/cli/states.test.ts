import { expect, test } from "bun:test";
import { runProgram } from "../../../src/cli/program.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { checkOptions } from "../../../src/node/options/check-options.ts";
import { cli, cliKit } from "../../kit/cli/cli-kit.ts";
import { until } from "../../kit/wait.ts";
import { startStateNode } from "./transfer/transfer-kit.ts";

test("states add, list and remove change the stored prefixes, and name the fix of a refusal", async () => {
  const { node, run } = await startStateNode([]);
  const failure = (code: number, text: string) => ({
    code,
    stdout: "",
    stderr: expect.stringContaining(text),
  });
  expect(await run(["states", "list"])).toEqual(failure(0, "hedgerow states add"));
  await node.put("orders/1", "v");
  expect(await run(["states", "add", "orders/"])).toEqual(
    failure(1, "states add orders/ --trim-history"),
  );
  expect(await run(["states", "add", ""])).toEqual(failure(2, "empty"));
  const outputs = [];
  for (const words of [
    "add orders/ --trim-history",
    "add games/",
    "add games/",
    "add games/ --json",
    "list",
    "remove orders/ --json",
    "list --json",
  ])
    outputs.push((await run(["states", ...words.split(" ")])).stdout.replace(/\s+/g, " ").trim());
  expect(outputs).toEqual([
    'added the state prefix "orders/"',
    'added the state prefix "games/"',
    '"games/" is a state prefix already',
    expect.stringMatching(/"added": ?false/),
    "games/ orders/",
    expect.stringMatching(/"removed": ?"orders\/"/),
    expect.stringMatching(/"prefixes": ?\[ ?"games\/" ?\]/),
  ]);
  expect(await run(["states", "remove", "orders/"])).toEqual(failure(1, "states list"));
});

test("states add sets the time of a history, which states lists and a removal forgets", async () => {
  const { run } = await startStateNode(["games/"]);
  const states = async (words: string) => (await run(["states", ...words.split(" ")])).stdout;
  expect(await states("add subs/ --keep-history 30d")).toBe(
    `added the state prefix "subs/"\n"subs/" keeps its states' history for 30d\n`,
  );
  await states("add subs/");
  expect((await run(["states"])).stdout).toBe("PREFIX  HISTORY\ngames/  1m\nsubs/   30d\n");
  expect(await states("list")).toBe("games/\nsubs/\n");
  for (const time of ["30s", "3M", "3651d", "30"])
    expect((await run(["states", "add", "other/", "--keep-history", time])).code).toBe(2);
  for (const words of ["add games/ --keep-history 90m", "remove subs/", "add subs/"])
    await states(words);
  expect(JSON.parse(await states("list --json"))).toEqual({
    prefixes: ["games/", "subs/"],
    keepHistoryMs: { "games/": 5_400_000, "subs/": 60_000 },
  });
});

test("at a terminal, keys lists the rows of alarms and ids only on request", async () => {
  const { node } = await startStateNode(["subs/"]);
  const ids = Array.from({ length: 1_100 }, (_, i) => `__calls/subs/1/${i}`);
  const own = ["A", "__mine", "subs/1"];
  await Promise.all([...own, ...ids, "__timers/subs/1"].map((key) => node.put(key, "{}")));
  const list = async (isTerminal: boolean, ...words: string[]) => {
    const { context, written } = cliKit(["keys", ...words, "--server", node.httpUrl as string]);
    await runProgram({ ...context, stdout: { ...context.stdout, isTerminal } });
    return { keys: written.stdout.match(/\S+$/gm)?.slice(1), stderr: written.stderr };
  };
  expect(await list(true)).toEqual({ keys: own, stderr: expect.stringContaining("--internal") });
  expect(await list(true, "__timers/")).toEqual({ keys: ["__timers/subs/1"], stderr: "" });
  const piped = await list(false);
  expect(piped.keys).toHaveLength(1_104);
  expect(await list(true, "--internal")).toEqual(piped);
});

test("states remove refuses a declared prefix, and counts the alarms and activities that will not run", async () => {
  const { node, run } = await startStateNode(["games/"]);
  expect(await run(["states", "remove", "games/"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`still declared by the node ${node.address}`),
  });
  await run(["states", "add", "orders/"]);
  await node.put("orders/1", "{}");
  await node.put("__alarms/orders/1", JSON.stringify({ at: Date.now() + 3_600_000 }));
  await until("the leader counts the alarm", async () => {
    const { prefixes, partial } = JSON.parse((await run(["alarms", "--json"])).stdout);
    return !partial && prefixes[1]?.pending === 1;
  });
  const activity = { name: "charge", life: "a", startedAt: 1, input: "1", error: "declined" };
  await node.transaction({
    put: [
      {
        key: "__timers/orders/1",
        value: JSON.stringify({ "activities:a:1": { at: Date.UTC(9999, 0) } }),
      },
      { key: `__activities/orders/1#${crypto.randomUUID()}`, value: JSON.stringify(activity) },
    ],
  });
  await until("the leader counts the activity", async () => {
    const { names, partial } = JSON.parse((await run(["activities", "--json"])).stdout);
    return !partial && names[0]?.failed === 1;
  });
  const { stdout } = await run(["states", "remove", "orders/"]);
  expect(stdout).toContain(
    "1 pending alarm will not fire; 1 activity will stay stored, and not run",
  );
  expect((await run(["states", "list"])).stdout).toBe("games/\n");
});

test("a node without shards adds no prefix", async () => {
  const { run } = await startStateNode([], { shards: undefined });
  expect(await run(["states", "add", "games/"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("keys have no owners"),
  });
});

test.each<[HedgerowOptions, string]>([
  [{ statePrefixes: ["games/"], store: "none", tls: "none" }, "kept in the store"],
  [{ statePrefixes: ["games/"], shards: 7, logTable: "", tls: "none" }, "log table"],
  [{ statePrefixes: [""], shards: 7 }, "is empty"],
  [{ statePrefixes: ["a,b/"], shards: 7 }, "has a comma"],
  [{ statePrefixes: ["games/*"], shards: 7 }, "is no pattern"],
  [{ statePrefixes: ["a/", "a/b/"], shards: 7 }, "overlaps"],
])("the options %j are refused", (options, problem) => {
  expect(() => checkOptions(options)).toThrow(problem);
});

test("in k8s manifest --state-prefix alone implies --mode attach, and the nodes get the prefixes", async () => {
  const prefixes = ["--state-prefix", "games/", "--state-prefix", "$(a)/"];
  const manifest = (...flags: string[]) => cli(["k8s", "manifest", ...prefixes, ...flags]);
  const implied = await manifest();
  expect(implied).toEqual(await manifest("--mode", "attach"));
  expect(implied.stdout).toContain('"--attach"');
  expect(implied.stdout).not.toContain("HEDGEROW_SHARDS");
  const { code, stderr } = await manifest("--mode", "binary");
  expect([code, stderr]).toEqual([2, expect.stringContaining("give --mode attach, or --shards")]);
  const { stdout } = await manifest("--shards", "7");
  expect(stdout).not.toContain('"--attach"');
  expect(stdout).toMatch(/name: HEDGEROW_STATE_PREFIX\s+value: "games\/,\$\$\(a\)\/"/);
});
