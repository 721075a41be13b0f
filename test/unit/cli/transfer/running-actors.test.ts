// Imports into a cluster whose service runs.
import { expect, test } from "bun:test";
import type { HedgerowNode } from "../../../../src/api/node.ts";
import { textOf } from "../../../../src/portable/messages/message-data.ts";
import { until } from "../../../kit/wait.ts";
import { beforeTransactions, exportOf, startStateNode } from "./transfer-kit.ts";

const DAY_MS = 86_400_000;
const LATER = Date.now() + 30 * DAY_MS;

/** A message sets or cancels a name, as in `set remind`. The alarm of `subs/N` sets a name there, and at `subs/N-friend`. */
async function startSubscriptions() {
  const fired: string[] = [];
  const handlers = { beforeMessage: (): unknown => null };
  const cluster = await startStateNode([], {
    keyStates: {
      "subs/": {
        initial: { calls: 0 },
        alarms: {
          remind: { run: (_, step) => void fired.push(`${step.key} remind`) },
          renew: { run: (_, step) => void fired.push(`${step.key} renew`) },
        },
        async onMessage(state: { calls: number }, data, step) {
          await handlers.beforeMessage();
          const [verb, name] = textOf(data).split(" ");
          if (verb === "set") step.setAlarm(DAY_MS, name);
          if (verb === "cancel") step.cancelAlarm(name);
          return String(++state.calls);
        },
        async onAlarm(_, step) {
          step.setAlarm(DAY_MS, "remind");
          await step.node.sendToOwner(`${step.key}-friend`, "set remind");
        },
      },
    },
  });
  return { ...cluster, fired, handlers };
}

const state = (key: string, calls = 5) => ({ key, value: JSON.stringify({ calls }) });
const timers = (key: string, alarms: object) => ({
  key: `__timers/${key}`,
  value: JSON.stringify(alarms),
});

async function jsonIn(node: HedgerowNode, key: string) {
  return JSON.parse((await node.getEntry(key))?.value ?? "{}");
}

test.each([[[]], [["--replace"]]])(
  "an import %j keeps each named alarm, although due alarms set names and call other actors",
  async (flags) => {
    const { node, run } = await startSubscriptions();
    const callers = Array.from({ length: 20 }, (_, i) => `subs/${i}`);
    const keys = callers.flatMap((key) => [key, `${key}-friend`]);
    const input = exportOf([
      ...keys.flatMap((key) => [state(key), timers(key, { renew: { at: LATER } })]),
      ...callers.map((key) => ({ key: `__alarms/${key}`, value: '{"at":1}' })),
    ]);
    // Time for the alarms that have arrived.
    using _slow = beforeTransactions(node, /__timers\/subs\/9-friend/, () => Bun.sleep(700));
    const ran = await run(["import", ...flags], input);
    await until("the alarms have fired", async () => {
      return (await node.list({ prefix: "__alarms/" })).entries.length === 0;
    });
    for (const key of keys) {
      expect(await jsonIn(node, `__timers/${key}`)).toEqual({
        renew: { at: LATER },
        remind: { at: expect.any(Number) },
      });
      expect(await jsonIn(node, key)).toEqual({ calls: key.endsWith("friend") ? 6 : 5 });
    }
    expect(ran).toEqual({ code: 0, stdout: "100 keys: 100 created\n", stderr: "" });
  },
);

test("an alarm that a step sets or cancels during the import stays so, and the others fire", async () => {
  const { node, run, fired } = await startSubscriptions();
  const due = { remind: { at: 1 }, renew: { at: 1 } };
  const input = exportOf(["subs/1", "subs/2"].flatMap((key) => [state(key), timers(key, due)]));
  let steps: Promise<unknown> | undefined;
  using _ = beforeTransactions(node, /"at\\":1\}/, () => {
    steps ??= Promise.all([
      node.sendToOwner("subs/1", "cancel remind"),
      node.sendToOwner("subs/2", "set remind"),
    ]);
    return steps;
  });
  expect((await run(["import"], input)).stderr).toBe("");
  const rows = async () => (await node.list({ prefix: "__timers/" })).entries;
  await until("the alarms have fired", async () => !JSON.stringify(await rows()).includes("renew"));
  expect(fired.toSorted()).toEqual(["subs/1 renew", "subs/2 renew"]);
  expect((await rows()).map(({ key }) => key)).toEqual(["__timers/subs/2"]);
});

test("an import gives up on a row that steps rewrite all the time, and says that its alarms are late", async () => {
  const { node, run, fired } = await startSubscriptions();
  const due = { renew: { at: 1 } };
  const input = exportOf(["subs/1", "subs/2"].flatMap((key) => [state(key), timers(key, due)]));
  const busy = beforeTransactions(node, /__timers\/subs\/1","value":"[^}]*"at\\":1\}/, async () => {
    await node.put("__timers/subs/1", (await node.getEntry("__timers/subs/1"))?.value ?? "");
  });
  const { code, stderr } = await run(["import"], input);
  expect([code, stderr]).toEqual([0, expect.stringMatching(/subs\/1" changes.*\n.*hour late/)]);
  await until("the other alarm has fired", () => fired.includes("subs/2 renew"));
  busy.mockRestore();
  await run(["import"], input);
  await until("the late alarm has fired", () => fired.includes("subs/1 renew"));
});

test("a retry whose step runs while its actor is imported takes no second effect", async () => {
  const old = await startSubscriptions();
  await old.node.sendToOwner("subs/1", "pay", { id: "payment" });
  const input = (await old.run(["export"])).stdout;
  const { node, run, handlers } = await startSubscriptions();
  let imported: Promise<unknown> | undefined;
  handlers.beforeMessage = () => (imported ??= run(["import"], input));
  expect(textOf(await node.sendToOwner("subs/1", "pay", { id: "payment" }))).toBe("1");
  expect(await jsonIn(node, "subs/1")).toEqual({ calls: 1 });
});

test("--replace names each actor that keeps later ids or alarms, or loses a name", async () => {
  const { node, run } = await startSubscriptions();
  for (const key of ["subs/1", "subs/2", "subs/3", "subs/4"])
    await node.sendToOwner(key, key === "subs/3" ? "set renew" : "pay", { id: "first" });
  const input = (await run(["export"])).stdout;
  for (const id of ["second", "third"]) await node.sendToOwner("subs/1", "pay", { id });
  for (const key of ["subs/2", "subs/3"]) await node.sendToOwner(key, "set remind");
  await node.sendToOwner("subs/4", "pay");
  await node.sendToOwner("subs/1/other", "set remind", { id: "first" });
  for (const flags of [["--dry-run"], []]) {
    const { stderr } = await run(["import", "--replace", ...flags], input);
    expect(stderr.trimEnd().split("\n")).toEqual([
      '"__timers/subs/3" loses the alarms that the input lacks: "remind"',
      expect.stringMatching(/^"subs\/1" keeps the ids of calls .* "__calls\/subs\/1\/[\w-]+"/),
      expect.stringMatching(/^"subs\/2" keeps "__timers\/subs\/2", which the input lacks/),
    ]);
  }
});

test("the ids of a deleted actor are named when it returns, also by the rerun of an interrupted import", async () => {
  const { node, run } = await startSubscriptions();
  await node.sendToOwner("subs/1", "pay", { id: "later" });
  await node.delete("subs/1");
  const input = exportOf([state("subs/1"), timers("subs/1", { renew: { at: 1 } })]);
  const broken = beforeTransactions(node, /"at\\":1\}/, () => node.put("__hedgerow/x", ""));
  expect((await run(["import"], input)).stderr).toContain("incomplete");
  broken.mockRestore();
  expect((await run(["import"], input)).stderr).toStartWith('"subs/1" keeps the ids');
});

test("an id of an interrupted import is named as stored if a call has created its actor since", async () => {
  const { node, run } = await startSubscriptions();
  const input = exportOf([state("subs/1"), { key: "__calls/subs/1/paid", value: "{}" }]);
  const broken = beforeTransactions(node, /"subs\/1"/, () => node.put("__hedgerow/x", ""));
  expect((await run(["import"], input)).stderr).toContain("incomplete");
  broken.mockRestore();
  await node.sendToOwner("subs/1", "pay");
  expect((await run(["import"], input)).stderr).toStartWith(
    '"__calls/subs/1/paid" was imported before its key got another state, so a retry of that call has no effect',
  );
});
