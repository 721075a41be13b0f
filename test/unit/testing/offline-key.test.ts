import { expect, test } from "bun:test";
import {
  HedgerowError,
  type KeyStep,
  keyState,
  Rejected,
  textOf,
} from "../../../src/client/index.ts";
import { offlineKey } from "../../../src/testing/index.ts";
import { failureOf } from "../../kit/wait.ts";

interface Game {
  player: "x" | "o";
  moves: string[];
}

function nextTurn(game: Game, step: KeyStep): void {
  game.player = game.player === "x" ? "o" : "x";
  step.setAlarm(20_000);
}

const games = keyState<Game>({
  initial: { player: "x", moves: [] },
  async onMessage(game, data, step) {
    const move = textOf(data);
    if (move === "read") return `${step.key} ${step.alarmTime?.getTime()}`;
    if (move === "pause") return step.cancelAlarm();
    if (move === "end") return step.delete();
    if (move === "save") return (await step.node.put(step.key, "")).version;
    game.moves.push(move);
    await Promise.resolve();
    if (move !== game.player) throw new Rejected("not_your_turn", "wait");
    return nextTurn(game, step);
  },
  onAlarm: nextTurn,
});

test("a key has a state and an alarm only after a step has stored them", async () => {
  const game = offlineKey(games);
  expect(textOf(await game.send("read"))).toBe("offline undefined");
  expect([game.state, game.alarmInMs]).toEqual([null, null]);
  await game.send("x");
  expect([game.state, game.alarmInMs]).toEqual([{ player: "o", moves: ["x"] }, 20_000]);
  await game.ringAlarm();
  expect([game.state?.player, game.alarmInMs]).toEqual(["x", 20_000]);
  await game.send("pause");
  expect([game.state?.player, game.alarmInMs]).toEqual(["x", null]);
  await expect(game.ringAlarm()).rejects.toMatchObject({ code: "not_found" });
  await game.send("x");
  await game.send("end");
  expect([game.state, game.alarmInMs]).toEqual([null, null]);
});

test("the options give the key and a part of its state, which a test cannot change afterwards", async () => {
  const game = offlineKey(games, { key: "games/7", state: { player: "o" } });
  game.state?.moves.push("changed");
  expect(game.state).toEqual({ player: "o", moves: [] });
  const before = Date.now();
  await game.send("o");
  const [key, alarmTime] = textOf(await game.send("read")).split(" ");
  expect(key).toBe("games/7");
  expect(Number(alarmTime)).toBeWithin(before + 20_000, Date.now() + 20_001);
});

test("a rejection is what a sender gets, and changes nothing", async () => {
  const game = offlineKey(games);
  const error = await failureOf(game.send("o"));
  expect(error).toBeInstanceOf(HedgerowError);
  expect(error).toMatchObject({
    code: "rejected",
    message: "not_your_turn: wait",
    rejection: { code: "not_your_turn", text: "wait" },
  });
  expect(game.state).toBeNull();
});

test("concurrent messages run one at a time, also after a failure", async () => {
  const game = offlineKey(games);
  await Promise.allSettled(["x", "x", "o"].map(game.send));
  expect(game.state?.moves).toEqual(["x", "o"]);
});

test("a failed alarm stays for its next attempt, and a successful one is gone", async () => {
  const cause = new Error("no luck");
  const key = offlineKey({
    initial: { attempt: 0 },
    onMessage: (_state, _data, step) => step.setAlarm(5),
    onAlarm(state, { attempt }) {
      state.attempt = attempt;
      if (attempt === 1) throw cause;
      if (attempt === 2) throw new Rejected("no");
    },
  });
  await key.send("");
  await expect(key.ringAlarm()).rejects.toMatchObject({ code: "handler_failed", cause });
  await expect(key.ringAlarm()).rejects.toMatchObject({ code: "handler_failed", message: "no" });
  expect([key.state, key.alarmInMs]).toEqual([{ attempt: 0 }, 5]);
  await key.ringAlarm();
  expect([key.state, key.alarmInMs]).toEqual([{ attempt: 3 }, null]);
});

test("a step can use only the node of the options", async () => {
  await expect(offlineKey(games).send("save")).rejects.toThrow(
    "step.node.put: an offline key has no node",
  );
  const refusal = new HedgerowError("rejected", "no", { rejection: { code: "no", text: "" } });
  const game = offlineKey(games, { node: { put: () => Promise.reject(refusal) } });
  await expect(game.send("save")).rejects.toMatchObject({ code: "handler_failed", cause: refusal });
});

test("invalid arguments are refused", async () => {
  expect(() => offlineKey(games, { alarm: 1 } as object)).toThrow('no option "alarm"');
  expect(() => offlineKey(games, { key: "" })).toThrow("key is empty");
  expect(() => offlineKey(games, { state: { moves: new Set() as never } })).toThrow("Set");
  expect(() => offlineKey({ initial: {} } as never)).toThrow("onMessage is undefined");
  await expect(offlineKey(games).send({} as never)).rejects.toThrow("data is an object");
});

test("passing time fires each alarm, and then the time stands still", async () => {
  const game = offlineKey(games);
  await game.send("x");
  await game.passTime(50_000);
  const { time } = game;
  await Bun.sleep(2);
  expect([game.state?.player, game.time]).toEqual(["o", time]);
  await game.passTime(10_001);
  expect(game.state?.player).toBe("x");
});
