import { expect, test } from "bun:test";
import type { StepRequest } from "../../../src/api/step-runner.ts";
import { Rejected } from "../../../src/errors.ts";
import { RelayError } from "../../../src/messaging/relay-error.ts";
import { connect } from "../../../src/client/index.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { bytes, callback, context, problemOf, service } from "./kit.ts";

const owned = () => ({ ...context(), key: "games/7", name: "shard", token: "1", heldForMs: 1_000 });
const MOVE: StepRequest = { prefix: "games/", state: null, data: bytes("x"), alarmAt: null };

/** Runs a step at a service that responds with `response`. */
async function step(request: Partial<StepRequest>, response = "{}") {
  const seen = { kind: "", type: "", body: "" };
  const url = service(async (given) => {
    seen.kind = given.headers.get("hedgerow-kind") ?? "";
    seen.type = given.headers.get("content-type") ?? "";
    seen.body = await given.text();
    return new Response(response);
  });
  const outcome = await callback(url, { kind: "key" }).runStep({ ...MOVE, ...request }, owned());
  return { ...seen, outcome };
}

test("a message's step has the message, the state and the pending alarm as JSON", async () => {
  const response = '{"state": {"player": "o"}, "alarmInMs": 20000, "reply": "ok"}';
  const { kind, type, body, outcome } = await step(
    { state: '{"player":"x"}', alarmAt: 0 },
    response,
  );
  expect([kind, type]).toEqual(["step", "application/json"]);
  expect(JSON.parse(body)).toEqual({
    key: "games/7",
    prefix: "games/",
    message: "x",
    alarmTime: "1970-01-01T00:00:00.000Z",
    state: { player: "x" },
  });
  expect(outcome).toEqual({ state: '{"player":"o"}', alarmInMs: 20_000, reply: bytes("ok") });
});

test("an alarm has its own kind, and no message", async () => {
  const { kind, body, outcome } = await step({ data: null, state: "{}" }, '{"delete":true}');
  expect(kind).toBe("alarm");
  expect(JSON.parse(body)).toEqual({
    key: "games/7",
    prefix: "games/",
    alarmTime: null,
    state: {},
  });
  expect(outcome).toEqual({ delete: true, reply: bytes("") });
});

test("bytes that are no UTF-8 travel as base64", async () => {
  const { body, outcome } = await step({ data: Uint8Array.of(255) }, '{"replyBase64":"/g=="}');
  expect(JSON.parse(body)).toMatchObject({ messageBase64: "/w==", state: null });
  expect(outcome.reply).toEqual(Uint8Array.of(254));
});

test("large integers keep their digits, and a state that differs only in spaces is unchanged", async () => {
  const state = '{"id":9007199254740993}';
  const same = await step({ state }, '{"state": {"id": 9007199254740993}}');
  expect(same.body).toContain(state);
  expect(same.outcome.state).toBeUndefined();
  const changed = await step({ state }, '{"state": {"id": 9007199254740992}}');
  expect(changed.outcome.state).toBe('{"id":9007199254740992}');
});

test.each([
  ["ok", "is no JSON object"],
  ["null", "is no JSON object"],
  ['{"player":"o"}', 'has the field "player"'],
  ['{"state":[]}', "has an invalid state"],
  ['{"alarmInMs":"5"}', "has an invalid alarmInMs"],
  ['{"alarmAtMs":1798772400}', "give milliseconds since 1970"],
  ['{"alarmAtMs":1798772400000,"alarmInMs":5}', "has alarmAtMs and alarmInMs"],
  ['{"reply":"a","replyBase64":"YQ=="}', "give one of them"],
  ['{"delete":true,"state":{}}', "has delete and state"],
  ['{"replyBase64":"%"}', "has an invalid replyBase64"],
])("the response %s fails the step", async (response, problem) => {
  expect(await problemOf(step({}, response))).toContain(problem);
});

test("a stored value that is no JSON object fails the step with the key's name", async () => {
  expect(await problemOf(step({ state: "1}" }))).toContain(
    'the state of "games/7" is no JSON object',
  );
});

test("a step that the service never got may be tried again", async () => {
  const { runStep } = callback(new URL(`http://127.0.0.1:${freePort()}/`), { kind: "key" });
  const error = await failureOf(runStep(MOVE, owned()));
  expect(error).toBeInstanceOf(RelayError);
  expect(error).toMatchObject({ error: { code: "unavailable" } });
});

test("the header hedgerow-rejected rejects a message without a warning, but fails a broadcast", async () => {
  const headers = { "hedgerow-rejected": "not_your_turn" };
  const url = service(() => new Response("wait\n", { status: 409, headers }));
  const { handle, runStep, logger } = callback(url, { kind: "key" });
  for (const call of [() => handle(bytes("x"), owned()), () => runStep(MOVE, owned())]) {
    const error = await failureOf(call());
    expect(error).toBeInstanceOf(Rejected);
    expect(error).toMatchObject({ code: "not_your_turn", text: "wait" });
  }
  expect(logger.lines).toEqual([]);
  const broadcast = callback(url, { kind: "broadcast" });
  expect(await problemOf(broadcast.handle(bytes("x"), context()))).toBe("not_your_turn: wait");
  expect(broadcast.logger.lines).toHaveLength(1);
});

test("a node stores the steps of its service, passes on a rejection, and repeats a failed alarm", async () => {
  const attempts: (string | null)[] = [];
  const url = service(async (request) => {
    const { message, state } = (await request.json()) as { message?: string; state: object | null };
    if (message === "open" && state === null)
      return Response.json({ state: { open: true }, alarmInMs: 0, reply: "opened" });
    if (message !== undefined)
      return new Response("go away", { status: 409, headers: { "hedgerow-rejected": "used" } });
    attempts.push(request.headers.get("hedgerow-attempt"));
    if (attempts.length === 1) return new Response("not now", { status: 500 });
    return Response.json({ state: { open: false } });
  });
  const flags = ["--shards", "7", "--state-prefix", "doors/", "--on-key", url.href];
  const node = await serve(await temporaryFolder(), flags);
  await using cluster = connect(node.url, { timeoutMs: 60_000 });
  expect(await cluster.sendToOwner("doors/1", "open")).toEqual(bytes("opened"));
  expect(await failureOf(cluster.sendToOwner("doors/1", "open"))).toMatchObject({
    code: "rejected",
    rejection: { code: "used", text: "go away" },
  });
  const isClosed = async () => (await cluster.getEntry("doors/1"))?.value === '{"open":false}';
  await until("the alarm has closed the door", isClosed, 60_000);
  expect(attempts.slice(0, 2)).toEqual(["1", "2"]);
}, 120_000);

test.each([{ data: null }, { isQueued: true }])(
  "an attempt with %j that waits for a connection for half of its timeout never reaches the service",
  async (kind) => {
    const kinds: (string | null)[] = [];
    const url = service(async (request) => {
      kinds.push(request.headers.get("hedgerow-kind"));
      await Bun.sleep(100);
      return Response.json({});
    });
    const { runStep } = callback(url, { kind: "key", concurrency: 1 });
    const message = runStep(MOVE, owned());
    const error = await failureOf(runStep({ ...MOVE, ...kind }, { ...owned(), timeoutMs: 100 }));
    await message;
    expect([error instanceof RelayError, kinds]).toEqual([true, ["step"]]);
    expect(error).toMatchObject({ error: { code: "overloaded" } });
  },
);

test("blocked alarms leave a part of --callback-concurrency to messages", async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const attempts: (string | null)[] = [];
  const url = service(async (request) => {
    const { message } = (await request.json()) as { message?: string };
    if (message === "set") return Response.json({ state: {}, alarmInMs: 0 });
    if (message !== undefined) return Response.json({ reply: `${attempts.length}` });
    attempts.push(request.headers.get("hedgerow-attempt"));
    await released;
    return Response.json({});
  });
  const flags = ["--state-prefix", "doors/", "--on-key", url.href, "--callback-concurrency", "4"];
  const node = await serve(await temporaryFolder(), ["--shards", "7", "--lease", "60s", ...flags]);
  await using cluster = connect(node.url, { timeoutMs: 20_000 });
  for (let i = 0; i < 8; i++) await cluster.sendToOwner(`doors/${i}`, "set");
  await until("alarms block", () => attempts.length >= 3, 60_000);
  expect(await cluster.sendToOwner("doors/other", "count")).toEqual(bytes("3"));
  release();
  await until("all alarms have fired", () => attempts.length >= 8, 60_000);
  expect(attempts).toEqual(Array(8).fill("1"));
}, 120_000);

test("with --callback-concurrency 4, the hung alarms of one prefix do not delay another's", async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const fired: string[] = [];
  const url = service(async (request) => {
    const { message } = (await request.json()) as { message?: string };
    if (message !== undefined) return Response.json({ state: {}, alarmInMs: 0 });
    const key = decodeURIComponent(request.headers.get("hedgerow-key") ?? "");
    fired.push(key);
    if (key.startsWith("hung/")) await released;
    return Response.json({});
  });
  const node = await serve(await temporaryFolder(), [
    ...["--shards", "7", "--lease", "60s", "--state-prefix", "hung/,doors/", "--on-key", url.href],
    ...["--callback-concurrency", "4", "--alarm-timeout", "5m"],
  ]);
  await using cluster = connect(node.url, { timeoutMs: 20_000 });
  for (let i = 0; i < 8; i++) await cluster.sendToOwner(`hung/${i}`, "set");
  await until("alarms hang", () => fired.length >= 2, 60_000);
  await cluster.sendToOwner("doors/1", "set");
  await until("the other alarm fires", () => fired.includes("doors/1"), 30_000);
  release();
}, 120_000);
