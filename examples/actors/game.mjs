// A game as a durable actor.
import { attach, keyState, Rejected, textOf } from "hedgerow-client";

const games = keyState({
  initial: { player: "x", turns: 0 },
  onMessage(game, data, step) {
    if (textOf(data) !== game.player)
      throw new Rejected("not_your_turn", `wait for ${game.player}`);
    nextTurn(game, step);
  },
  onAlarm: nextTurn,
});

/**
 * @param {{ player: string, turns: number }} game
 * @param {import("hedgerow-client").KeyStep} step
 */
function nextTurn(game, step) {
  game.player = game.player === "x" ? "o" : "x";
  if (++game.turns < 9) step.setAlarm(20_000);
  else step.delete();
}

await attach("http://127.0.0.1:9090", {
  keyStates: { "games/": games },
  closeOnSignal: true,
});
