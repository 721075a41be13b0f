// Imports, deletions and erasures in a cluster whose service runs activities.
import { expect, test } from "bun:test";
import { once } from "node:events";
import { actor, method } from "../../../../src/index.ts";
import { until } from "../../../kit/wait.ts";
import { beforeTransactions, startStateNode } from "./transfer-kit.ts";

const LARGE = "x".repeat(2_000);

/** Unless `ends`, an attempt runs until its signal. */
async function startChats(ends: boolean) {
  const events: string[] = [];
  const Chat = actor({
    prefix: "chats/",
    initial: { ended: [] as string[] },
    methods: {
      ask: method([String], (_, step, text): string => step.start("reply", text)),
      stop: method([String], (_, step, id) => step.cancel(id)),
    },
    activities: {
      reply: {
        input: String,
        async run({ key, attempt, signal }, text) {
          events.push(`${key} ${attempt} ${text.length}`);
          if (ends) return;
          await once(signal, "abort");
          events.push(`${key} signaled`);
          throw signal.reason;
        },
        done: ({ ended }) => void ended.push("done"),
        failed: ({ ended }, _step, { reason, hasBegun }) =>
          void ended.push(`${reason} ${hasBegun}`),
      },
    },
  });
  const cluster = await startStateNode([], { actors: [Chat], activityGraceMs: 0 });
  const { node } = cluster;
  const rowsOf = async (prefix: string) => await Array.fromAsync(node.scan(prefix));
  return {
    ...cluster,
    events,
    rowsOf,
    chat: (id: string) => node.actor(Chat, id),
    untilNoRows: () =>
      until(
        "no activity is left",
        async () =>
          (await rowsOf("__activities/")).length + (await rowsOf("__inputs/")).length === 0,
      ),
  };
}

test("running activities move with their actors, wait for the whole import, and obey a cancellation during it", async () => {
  const old = await startChats(false);
  const [canceled = ""] = await Promise.all(["1", "2"].map((id) => old.chat(id).ask(LARGE)));
  await until("both run", () => old.events.length === 2);
  const { stdout: input } = await old.run(["export", "--prefix", "chats/"]);

  const { node, run, chat, events, rowsOf, untilNoRows } = await startChats(true);
  await node.transaction({ delete: ["__timers/chats/1"] }); // without its hold, that activity would count as an orphan
  using slow = beforeTransactions(node, /"key":"chats\/1"/, () => Bun.sleep(500));
  const imported = run(["import"], input);
  await until("the states are next", () =>
    JSON.stringify(slow.mock.calls).includes('"key":"chats/1"'),
  );
  slow.mockRestore();
  let early: string[] | undefined;
  using _ = beforeTransactions(node, /__activities(?!.*heldUntil)/, async () => {
    if (early !== undefined) return;
    await chat("1").stop(canceled);
    await Bun.sleep(500);
    early = [...events];
  });
  expect(await imported).toEqual({ code: 0, stdout: "8 keys: 8 created\n", stderr: "" });
  await untilNoRows();
  expect([early, events]).toEqual([[], [`chats/2 1 ${LARGE.length}`]]);
  const states = (await rowsOf("chats/")).map(({ value }) => JSON.parse(value).ended);
  expect([states, await rowsOf("__timers/")]).toEqual([[["canceled true"], ["done"]], []]);
});

test.each([
  [["delete", "--prefix", "chats/"], ""],
  [["purge", "--prefix", "chats/"], ""],
  [["purge", "chats/1"], ""],
  [["actor", "erase", "chats/1"], 'erased "chats/1": its state, 1 activity, 0 alarms and 0 ids'],
])("%j signals the running activity, and leaves no value of it", async (command, output) => {
  const { node, run, chat, events, rowsOf, untilNoRows } = await startChats(false);
  const id = await chat("1").ask(LARGE);
  await until("it runs", () => events.length > 0);
  expect(await run(command)).toMatchObject({ code: 0, stdout: expect.stringContaining(output) });
  await until("it is signaled", () => events.includes("chats/1 signaled"));
  await untilNoRows();
  for (const root of ["__activities/", "__inputs/"]) {
    const history = await node.get(`${root}chats/1#${id}`, { limit: -1 });
    expect(history.filter(({ deleted }) => !deleted)).toEqual([]);
  }
  expect(await rowsOf("chats/")).toEqual([]);
});
