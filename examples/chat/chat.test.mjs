// Tests the chat without a node, a model or a database. Run it with `node --test`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { offlineActor } from "hedgerow-client/testing";
import { Chat } from "./chat.mjs";

const inputsOf = (chat, name) =>
  chat.activities.filter((each) => each.name === name).map(({ input }) => input);

test("a tool runs only after its approval", async () => {
  const chat = offlineActor(Chat);
  await chat.call.ask("I want my money back");
  await chat.finishActivity("reply", { text: "Sure.", words: 1, tool: "refund order 7" });
  assert.deepEqual(inputsOf(chat, "tool"), []);
  await chat.call.decide(true);
  assert.deepEqual(inputsOf(chat, "tool"), ["refund order 7"]);
});

test("a stopped reply is charged for its words so far", async () => {
  const node = { publish: () => chat.call.stop() }; // the user stops at the first word
  const chat = offlineActor(Chat, { node });
  await chat.call.ask("tell me a long story");
  await chat.runActivity("reply");
  assert.deepEqual([chat.state.status, inputsOf(chat, "charge")], ["idle", [1]]);
});
