"""The Python runner's handlers. They follow the script in their message: see "Scripts" in ../README.md."""

import asyncio
import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from work import Work, run_work_word

import hedgerow

ResultOf = Callable[[Any], Awaitable[Any]]
"""Awaits a call of the client with asyncio. With threads the call has returned already."""


@dataclass
class Board:
    size: int = 3


@dataclass
class Move:
    cell: int


@dataclass
class Game:
    count: int = 0
    player: str = "x"
    ratio: float = 0.5
    scores: dict[str, int] = field(default_factory=lambda: {"a": 1})
    board: Board = field(default_factory=Board)
    moves: list[Move] = field(default_factory=list)


@hedgerow.actor("counters/")
@dataclass
class Counter:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step) -> None:
        self.count += 1

    @hedgerow.method
    def reset(self, step: hedgerow.Step) -> None:
        step.delete()


@hedgerow.actor("counters/")
@dataclass
class AsyncCounter:
    count: int = 0

    @hedgerow.method
    async def add(self, step: hedgerow.Step[asyncio.Event]) -> None:
        self.count += 1

    @hedgerow.method
    async def reset(self, step: hedgerow.Step[asyncio.Event]) -> None:
        step.delete()


async def run_plain(script: str, message: Any, result_of: ResultOf) -> str:
    for word in script.split():
        await _run_common_word(word, message, result_of)
    return "plain"


async def run_step(script: str, game: Game, step: hedgerow.Step[Any], result_of: ResultOf) -> str:
    reply = ""
    for word in script.split():
        match word.split(":"):
            case ["add"]:
                game.count += 1
            case ["resize"]:
                game.board.size += 1
            case ["append"]:
                game.moves.append(Move(9))
            case ["unscore"]:
                game.scores.pop("a", None)
            case ["nan"]:
                game.ratio = math.nan
            case ["fill", length]:
                game.player = "p" * int(length)
            case ["alarm", ms]:
                step.set_alarm(float(ms) / 1000)
            case ["cancel"]:
                step.cancel_alarm()
            case ["delete"]:
                step.delete()
            case ["fence"]:
                await result_of(step.node.put("k", "v", fence=step.node.owned(step.key)))
            case ["wait"]:
                with suppress(asyncio.CancelledError):
                    await result_of(step.lost.wait())
            case ["show"]:
                alarm = "none" if step.alarm_time is None else round(step.alarm_time.timestamp() * 1000)
                reply = f"{step.key} {step.attempt} {alarm} {game.count}"
            case _:
                await _run_common_word(word, step, result_of)
    return reply


async def _run_common_word(word: str, context: Any, result_of: ResultOf) -> None:
    match word.split(":"):
        case ["reject", *code_and_text]:
            raise hedgerow.Rejected(*code_and_text)
        case ["forward"]:
            await result_of(context.node.send_to_owner("other", "hello"))
        case _:
            await run_work_word(word, Work(context.node, context.lost))
