"""The service of `bench states`: `states_python.py threads HANDLERS URL`. state-cluster.ts has its messages."""

import base64
import json
import os
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from typing import Any

import hedgerow

# A note takes 60 bytes of JSON. Notes are random, so PostgreSQL cannot compress them.
NOTE_CHARACTERS = 57


@dataclass
class Game:
    player: str = "x"
    turns: int = 0
    notes: list[str] = field(default_factory=list)


def random_notes(count: int) -> list[str]:
    return [base64.b64encode(os.urandom(NOTE_CHARACTERS)).decode()[:NOTE_CHARACTERS] for _ in range(count)]


def serve_steps(url: str, *, has_names: bool = False) -> None:
    """Without names it also runs with the client of 0.7.0."""

    def play(game: Game, data: bytes, step: hedgerow.Step[threading.Event]) -> str:
        verb, _, number = data.decode().partition(" ")
        if verb == "where":
            return url
        if verb == "fill":
            game.notes = random_notes(int(number))
        if verb != "read":
            game.turns += 1
        if verb == "alarm":
            step.set_alarm(float(number) / 1e3 - time.time())
        if verb == "named":
            step.set_alarm(float(number) / 1e3 - time.time(), named[0])
        return str(game.turns)

    def ring(game: Game, step: hedgerow.Step[threading.Event]) -> None:
        os.write(1, f"{step.key} {time.time() * 1e3}\n".encode())  # one write, so the threads' lines stay whole
        game.turns += 1

    if has_names:
        named = [hedgerow.alarm(ring)]
        games = hedgerow.KeyState(Game, on_message=play, alarms=named)
    else:
        games = hedgerow.KeyState(Game, on_message=play, on_alarm=ring)
    with hedgerow.attach(url, key_states={"games/": games}) as node:
        node.wait_closed()


def serve_methods(url: str) -> None:
    @hedgerow.actor("games/")
    @dataclass
    class GameActor(Game):
        @hedgerow.method
        def where(self, step: hedgerow.Step) -> str:
            return url

        @hedgerow.method
        def fill(self, step: hedgerow.Step, count: int) -> int:
            self.notes = random_notes(count)
            self.turns += 1
            return self.turns

        @hedgerow.method
        def move(self, step: hedgerow.Step, player: str, turns: int) -> int:
            self.player = player
            self.turns += turns
            return self.turns

    with hedgerow.attach(url, actors=[GameActor]) as node:
        node.wait_closed()


def serve_decoding(url: str) -> None:
    """Takes the calls of `serve_methods`, and checks none of their arguments."""

    def play(game: Game, data: bytes, step: hedgerow.Step) -> str:
        call = json.loads(data)
        if call["method"] == "where":
            return json.dumps(url)
        if call["method"] == "fill":
            game.notes, turns = random_notes(*call["args"]), 1
        else:
            game.player, turns = call["args"]
        game.turns += turns
        return json.dumps(game.turns)

    with hedgerow.attach(url, key_states={"games/": hedgerow.KeyState(Game, on_message=play)}) as node:
        node.wait_closed()


def serve_recipe(url: str) -> None:
    """The recipe of docs/guide/owners.md, with the JSON of a `Game` in place of its counter."""
    games: dict[str, tuple[str, dict[str, Any], str]] = {}

    def play(data: bytes, owned: hedgerow.KeyMessage[threading.Event]) -> str:
        verb, _, number = data.decode().partition(" ")
        if verb == "where":
            return url
        token, game, version = games.pop(owned.key, ("", {}, ""))
        if token != owned.token:
            stored = owned.node.get(owned.key)
            game, version = (json.loads(stored.value), stored.version) if stored else (asdict(Game()), "")
        if verb == "fill":
            game["notes"] = random_notes(int(number))
        if verb != "read":
            game["turns"] += 1
            value = json.dumps(game, separators=(",", ":"))
            version = owned.node.put(owned.key, value, fence=owned, if_version=version).version
        games[owned.key] = (owned.token, game, version)
        return str(game["turns"])

    def forget(change: hedgerow.OwnedChange) -> None:
        for key in list(games):
            if key in change.lost:
                games.pop(key, None)

    with hedgerow.attach(url, on_key=play) as node:
        node.observe_owned(forget)
        node.wait_closed()


if __name__ == "__main__":
    _, handlers, node_url = sys.argv[1:]
    services: dict[str, Callable[[str], None]] = {
        "steps": serve_steps,
        "names": lambda url: serve_steps(url, has_names=True),
        "recipe": serve_recipe,
        "methods": serve_methods,
        "decoding": serve_decoding,
    }
    services[handlers](node_url)
