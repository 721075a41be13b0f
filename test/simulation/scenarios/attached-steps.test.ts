// Steps in an attached process, which runs the real client.
import { create } from "@bufbuild/protobuf";
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { AttachServer } from "../../../src/attach/attach-server.ts";
import { DeliveryRunner, type MemberHandlers } from "../../../src/client/attach/delivery-runner.ts";
import { HedgerowError } from "../../../src/errors.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import {
  formatPrefixSetting,
  prefixSettingName,
} from "../../../src/keys/state-prefixes/prefix-setting.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import type { Alarms } from "../../../src/actors/alarms/alarms.ts";
import { PlainProcess } from "../states/plain-process.ts";
import { findHandlerGaps } from "../../../src/node/handlers/handler-gaps.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ALARM_TIMEOUT_MS, KEY, PREFIX, StepStory, untilAborted } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** One node with `--attach`. */
class AttachedStory extends StepStory {
  constructor() {
    super({ nodes: 1, attach: () => true });
  }

  get server(): AttachServer {
    return this.client.core.attachServer as AttachServer;
  }

  /** Attaches a process, by default with the story's handlers. */
  attach(handlers: MemberHandlers = { steps: this.handlers.runner }) {
    const { cluster } = this;
    const process = new PlainProcess(cluster, cluster.nodes[0] as SimulatedNode, handlers);
    this.value(process.member.start());
    return process;
  }
}

function attachRequest(...prefixes: string[]): wire.AttachRequest {
  const handlers = prefixes.map((prefix) => ({ prefix }));
  return create(wire.AttachRequestSchema, { stateHandlers: { handlers } });
}

test("a process gets the state and the alarm's time, and the node stores its changes", () => {
  const story = new AttachedStory();
  story.attach();
  story.send("move alarm:1000");
  const alarmTimes: unknown[] = [];
  story.handlers.beforeMessage = ({ alarmTime }) => alarmTimes.push(alarmTime?.getTime());
  expect(story.errorOf("reject")?.rejection).toEqual({ code: "no", text: "1" });
  expect(alarmTimes).toEqual([story.alarm?.at]);
  story.pass(2_000);
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([
    [1],
    { moves: 1, rings: 1 },
    null,
  ]);
});

test("Attach refuses an unknown or repeated prefix, and first reads one that is new", () => {
  const story = new AttachedStory();
  const { server } = story;
  const attach = async (request: wire.AttachRequest) => {
    await server.learnPrefixes(request);
    return server.attach(request);
  };
  const codeOf = (...prefixes: string[]) =>
    story.outcome(attach(attachRequest(...prefixes))).error?.code;
  expect([codeOf("new/"), codeOf("games"), codeOf(PREFIX, PREFIX), codeOf("")]).toEqual([
    "not_found",
    "not_found",
    "invalid_argument",
    "invalid_argument",
  ]);
  const { settings } = story.cluster.database.connect();
  const name = prefixSettingName("simulated");
  story.value(
    settings.change(name, story.value(settings.read(name)), formatPrefixSetting([PREFIX, "new/"])),
  );
  expect(story.value(attach(attachRequest(PREFIX, "new/"))).runsSteps).toBe(true);
});

test("a node without shards refuses handlers of states", () => {
  const story = new StepStory(
    { nodes: 1, attach: () => true },
    { sharding: undefined, statePrefixes: [] },
  );
  const server = story.settledLeader().core.attachServer as AttachServer;
  expect(() => server.attach(attachRequest(PREFIX))).toThrow("--shards");
});

test("in the background, a node without shards lets such a process lead, and reports the missing flag", () => {
  const story = new StepStory(
    { nodes: 1, attach: () => true },
    { sharding: undefined, statePrefixes: [] },
  );
  const node = story.settledLeader();
  const handlers = { steps: story.handlers.runner, onSend: () => {} };
  const { member } = new PlainProcess(story.cluster, node, handlers);
  member.startInBackground();
  story.until("the process leads", 20_000, () => member.isLeader);
  expect(member.isReady).toBe(false);
  const sets = (node.core.attachServer as AttachServer).handlerSets();
  expect(findHandlerGaps(sets.map((set) => ({ ...set, address: "n" })))).toMatchObject([
    { cause: "prefix", fix: expect.stringContaining("--shards") },
  ]);
});

test("a key under a state prefix never reaches a process's onKey", () => {
  const story = new AttachedStory();
  story.attach({ onKey: () => "plain" });
  expect(story.value(story.start("", {}, "other"))).toBe("plain");
  expect(story.errorOf("move")).toMatchObject({
    code: "no_handler",
    message: expect.stringContaining("keyStates"),
  });
});

test("the keys of a removed prefix reach neither handler of a process", () => {
  const story = new AttachedStory();
  story.attach({ steps: story.handlers.runner, onKey: () => "plain" });
  story.send("move");
  story.value(story.client.core.log.statePrefixes.remove(PREFIX));
  expect(story.errorOf("move")?.message).toContain('but "games/" is no state prefix');
});

test("an alarm waits for a process that handles alarms", () => {
  const story = new AttachedStory();
  const withoutAlarm = { [PREFIX]: { initial: {}, onMessage: () => {} } };
  const older = story.attach({ steps: stepRunnerOf({ keyStates: withoutAlarm }) });
  story.put({ moves: 1 });
  story.put({ at: 0 }, `__alarms/${KEY}`);
  story.pass(3_000);
  expect(story.alarm).toEqual({ at: 0 });
  story.attach();
  story.value(older.close());
  story.pass(3_000);
  expect([story.handlers.attempts, story.alarm]).toEqual([[1], null]);
});

test.each([
  ["no change", undefined, "without a change"],
  ["a state that is no object", { state: "[]" }, "no JSON object"],
  ["an alarm without a state", { alarmInMs: 5 }, "without a state"],
])("a result with %s fails the step, and stores nothing", (_, change, problem) => {
  const story = new AttachedStory();
  story.attach();
  const { server } = story;
  const finish = server.finish.bind(server);
  using _finish = spyOn(server, "finish").mockImplementation((request) => {
    for (const result of request.results)
      result.change = change && create(wire.StepChangeSchema, change);
    finish(request);
  });
  expect(story.errorOf("move")).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining(problem),
  });
  expect([story.game, story.alarm]).toEqual([null, null]);
});

test("a message whose process dies fails, says that nothing was stored, and reaches no other process", () => {
  const story = new AttachedStory();
  const active = story.attach();
  story.send("move");
  story.attach();
  story.handlers.beforeMessage = active.crash;
  expect(story.errorOf("move")).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining("nothing was stored"),
  });
  expect([story.handlers.seen, story.game?.moves]).toEqual([[0, 1], 1]);
});

test("an alarm that kills three processes has failed", () => {
  const story = new AttachedStory();
  let process = story.attach();
  story.handlers.onAlarm = () => process.crash();
  story.send("alarm:0");
  for (const attempt of [1, 2, 3]) {
    story.untilAttempts(attempt, 20_000);
    process = story.attach();
  }
  story.pass(15_000);
  expect(story.handlers.attempts).toEqual([1, 2, 3]);
  expect(story.alarm).toEqual({ attempts: 3, error: expect.stringContaining("without a result") });
});

test("an alarm that kills its process fails alone, also after a retry", () => {
  const story = new AttachedStory();
  const healthy = ["games/1", "games/2", "games/3"];
  const { admin } = story.client.core.alarms as Alarms;
  const all = { prefix: PREFIX, after: "" };
  let process = story.attach();
  let crashes = 0;
  story.handlers.onAlarm = async ({ key }) => {
    await story.sleep(key === KEY ? 1_000 : 4_000);
    if (key !== KEY) return;
    process.crash();
    crashes++;
  };
  for (const round of [0, 1]) {
    for (const key of healthy) story.value(story.start("alarm:0", {}, key));
    if (round === 0) story.send("alarm:0");
    else story.value(admin.retry(all, {}));
    for (const count of [1, 2, 3]) {
      story.until("a crash", 40_000, () => crashes === 3 * round + count);
      story.pass(4_000); // all retries become due
      process = story.attach();
    }
    story.pass(30_000);
    const { alarms } = story.value(admin.list({ ...all, phases: [], limit: 0 }, {}));
    expect(alarms).toMatchObject([{ key: KEY, phase: "failed", attempts: 3 }]);
  }
});

test.each(["a standby", "no standby"])(
  "with %s, an attempt that its closing process cancels does not count",
  (other) => {
    const story = new AttachedStory();
    const active = story.attach();
    story.handlers.onAlarm = untilAborted;
    story.send("alarm:0");
    if (other === "a standby") story.attach();
    story.untilAttempts(1, 2_000);
    story.handlers.onAlarm = () => {};
    story.value(active.close());
    if (other === "no standby") story.attach();
    story.pass(5_000);
    expect([story.handlers.attempts, story.game?.rings]).toEqual([[1, 1], 1]);
  },
);

test.each(["a standby", "no standby"])(
  "with %s, an attempt that outlasts its closing process does not count",
  (other) => {
    const story = new AttachedStory();
    const active = story.attach();
    story.handlers.onAlarm = () => new Promise(() => {});
    story.send("alarm:3000");
    if (other === "a standby") story.attach();
    story.untilAttempts(1, 5_000);
    story.pass(1_000);
    story.handlers.onAlarm = () => {};
    story.value(active.close());
    if (other === "no standby") story.attach();
    story.pass(5_000);
    expect([story.handlers.attempts, story.game?.rings]).toEqual([[1, 1], 1]);
  },
);

test.each([
  ["at once", 0],
  ["after its timeout", ALARM_TIMEOUT_MS + 500],
])("an attempt that its process refuses %s does not count, and no message passes it", (_, ms) => {
  const story = new AttachedStory();
  story.attach();
  story.steps.ring = async () => ({ kind: "deferred" }); // only the message fires the alarm
  story.send("alarm:0");
  story.pass(100);
  using _run = spyOn(DeliveryRunner.prototype, "run").mockImplementationOnce(async () => {
    await story.sleep(ms);
    return { result: { case: "refused", value: true } };
  });
  story.value(story.start("move cancel", { timeoutMs: 20_000 }));
  expect([story.handlers.attempts, story.game]).toEqual([[1], { moves: 1, rings: 1 }]);
});

test.each([
  ["at once", 0],
  ["after a while", 10_000],
])("an alarm whose SystemExit closes three processes %s has failed, with its error", (_, ageMs) => {
  const story = new AttachedStory();
  let process = story.attach();
  let closed = Promise.resolve();
  // Python's client marks such a failure.
  const finish = story.server.finish.bind(story.server);
  story.server.finish = (request, ...rest) => {
    for (const result of request.results) result.hasExited = true;
    return finish(request, ...rest);
  };
  story.handlers.onAlarm = () => {
    closed = story.sleep(5).then(process.close);
    throw new Error("SystemExit: 3");
  };
  story.send(`alarm:${ageMs}`);
  for (const attempt of [1, 2, 3]) {
    story.untilAttempts(attempt, 20_000);
    story.value(closed);
    process = story.attach();
  }
  story.pass(15_000);
  expect(story.handlers.attempts).toEqual([1, 2, 3]);
  expect(story.alarm).toEqual({ attempts: 3, error: expect.stringContaining("SystemExit: 3") });
});

test.each([
  [
    "counts as a crash within 3 s of attaching",
    0,
    { attempts: 1, unended: 1, error: expect.stringContaining("CancelledError") },
  ],
  ["costs nothing later", 10_000, {}],
])("a failure before a detach that no renewal announces %s", (_, ageMs, charged) => {
  const story = new AttachedStory();
  const process = story.attach();
  const { server } = story;
  using spies = new DisposableStack();
  story.handlers.onAlarm = () => {
    // `asyncio.run` cancels the renewals together with the handlers.
    spies.use(spyOn(server, "renew")).mockImplementation(() => {
      throw new HedgerowError("unavailable", "canceled");
    });
    void story.sleep(5).then(process.close);
    throw new Error("CancelledError");
  };
  story.send(`alarm:${ageMs}`);
  story.untilAttempts(1, 20_000);
  story.pass(1_000);
  expect(story.alarm).toEqual({ at: expect.any(Number), ...charged });
});
