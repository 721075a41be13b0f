"""States, alarms and rejections, with real nodes."""

import asyncio
import json
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from attached import attach
from nodes import BINARY, LONG, raises, until

import hedgerow
from hedgerow.testing import Node, start_node


@dataclass
class Game:
    player: str = "x"


def move(game: Game, data: bytes, step: hedgerow.Step) -> str:
    if data.decode() != game.player:
        raise hedgerow.Rejected("not_your_turn", "wait")
    next_turn(game, step)
    return f"{step.node.name} {step.alarm_time is not None}"


def next_turn(game: Game, step: hedgerow.Step) -> None:
    game.player = "o" if game.player == "x" else "x"
    step.set_alarm(3600)


GAMES = {"games/": hedgerow.KeyState(Game, on_message=move, on_alarm=next_turn)}


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    monkeypatch.setenv("HEDGEROW_BINARY", str(BINARY))
    with start_node(state_prefixes=["games/"], flags=["--lease", f"{LONG // 2}s"]) as node:
        yield node


def stored(server: Node, key: str) -> object:
    entry = server.client.get(key, timeout=LONG)
    return entry and json.loads(entry.value)


def test_a_game_and_its_alarm_outlive_their_process(server: Node) -> None:
    with raises("not_found", "carts/"):
        attach(server.address, key_states={"carts/": GAMES["games/"]})
    with attach(server.address, key_states=GAMES) as first:
        assert first.send_to_owner("games/7", "x").decode() == f"{first.name} False"
        with pytest.raises(hedgerow.RejectedError) as caught:
            first.send_to_owner("games/7", "x")
        assert caught.value.rejection == hedgerow.Rejection("not_your_turn", "wait")
        assert stored(server, "games/7") == {"player": "o"}
    with attach(server.address, key_states=GAMES) as second:
        assert second.send_to_owner("games/7", "o").decode() == f"{second.name} True"
        server.ring_alarm("games/7")
        assert stored(server, "games/7") == {"player": "o"}
        assert len(second.history("games/7")) == 3
        with raises("not_found"):
            server.ring_alarm("games/8")


def test_with_asyncio_an_alarm_rings_by_itself_and_a_failed_attempt_stores_nothing(server: Node) -> None:
    async def on_message(state: dict[str, int], data: bytes, step: hedgerow.Step[asyncio.Event]) -> None:
        step.set_alarm(int(data))

    async def on_alarm(state: dict[str, int], step: hedgerow.Step[asyncio.Event]) -> None:
        state["rings"] = state.get("rings", 0) + 1
        await step.node.get("k")
        if step.key == "games/failing":
            raise OSError("the disk is full")

    async def main() -> None:
        games = hedgerow.KeyState(dict[str, int], on_message=on_message, on_alarm=on_alarm, alarm_timeout=LONG)
        async with hedgerow.attach_async(server.address, key_states={"games/": games}, timeout=LONG) as node:
            await node.send_to_owner("games/7", "0")
            await asyncio.to_thread(until, lambda: stored(server, "games/7") == {"rings": 1})
            await node.send_to_owner("games/failing", "3600")
            with raises("handler_failed", "the disk is full"):
                await asyncio.to_thread(server.ring_alarm, "games/failing")
            assert stored(server, "games/failing") == {}

    asyncio.run(main())
