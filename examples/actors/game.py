"""A game as a durable actor."""

from dataclasses import dataclass

import hedgerow


@dataclass
class Game:
    player: str = "x"
    turns: int = 0


def move(game: Game, data: bytes, step: hedgerow.Step) -> None:
    if data.decode() != game.player:
        raise hedgerow.Rejected("not_your_turn", f"wait for {game.player}")
    next_turn(game, step)


def next_turn(game: Game, step: hedgerow.Step) -> None:
    game.player, game.turns = "o" if game.player == "x" else "x", game.turns + 1
    if game.turns < 9:
        step.set_alarm(20)
    else:
        step.delete()


games = hedgerow.KeyState(Game, on_message=move, on_alarm=next_turn)
with hedgerow.attach("http://127.0.0.1:9090", key_states={"games/": games}, close_on_signal=True) as node:
    node.wait_closed()
