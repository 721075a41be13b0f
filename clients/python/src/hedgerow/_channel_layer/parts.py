"""A call of the layer travels as one or more messages of a topic, its parts. Each begins with a header line of JSON."""

import json
from collections.abc import Callable
from typing import Literal, NamedTuple

from .._runtime.clock import now

_VERSION = 1
PART_BODY_BYTES = 248 * 1024
"""A topic's message has at most 256 KiB, which leaves 8 KiB for the header with its two names."""
_MAX_INCOMPLETE_PARTS = 128
"""Bounds the incomplete messages of all senders to 32 MiB."""
_MAX_INCOMPLETE_SECONDS = 60
"""A sender that has not completed its message after this time has probably crashed."""


class Command(NamedTuple):
    """A call of the layer, without its message."""

    method: Literal["send", "group_send", "group_add", "group_discard"]
    group: str = ""
    channel: str = ""


class Part(NamedTuple):
    sender: str
    position: int
    total: int
    command: Command
    body: bytes


def split_message(sender: str, command: Command, body: bytes) -> list[bytes]:
    bodies = [body[start : start + PART_BODY_BYTES] for start in range(0, len(body) or 1, PART_BODY_BYTES)]
    headers = (json.dumps([_VERSION, sender, position, len(bodies), *command]) for position in range(len(bodies)))
    return [f"{header}\n".encode() + each for header, each in zip(headers, bodies, strict=True)]


def read_part(data: bytes) -> Part | None:
    """Returns None for a message of another program, or in a later format."""
    header, _, body = data.partition(b"\n")
    try:
        fields = json.loads(header.decode())
    except ValueError, RecursionError:
        return None
    match fields:
        case [version, str(sender), int(position), int(total), method, str(group), str(channel)]:
            if version == _VERSION and 0 <= position < total:
                return Part(sender, position, total, Command(method, group, channel), body)
    return None


class _Incomplete(NamedTuple):
    command: Command
    bodies: list[bytes]
    started_at: float


class Assembler:
    """Joins parts. The parts of one sender's messages never interleave."""

    def __init__(self, on_dropped: Callable[[Command], None]) -> None:
        self._on_dropped = on_dropped
        self._by_sender: dict[str, _Incomplete] = {}

    def add(self, part: Part) -> bytes | None:
        """Returns the message that this part completes."""
        message = self._by_sender.get(part.sender)
        if message is not None and len(message.bodies) != part.position:
            self._drop(part.sender)
        if part.total == 1:
            return part.body
        if part.position == 0:
            self._by_sender[part.sender] = _Incomplete(part.command, [], now())
        if (message := self._by_sender.get(part.sender)) is None:
            return None  # it was dropped, or began before the subscription
        message.bodies.append(part.body)
        if len(message.bodies) == part.total:
            return b"".join(self._by_sender.pop(part.sender).bodies)
        if sum(len(each.bodies) for each in self._by_sender.values()) > _MAX_INCOMPLETE_PARTS:
            self._drop(part.sender)
        return None

    def is_joining(self, sender: str) -> bool:
        return sender in self._by_sender

    def drop_stale(self) -> None:
        for sender, message in list(self._by_sender.items()):
            if now() - message.started_at > _MAX_INCOMPLETE_SECONDS:
                self._drop(sender)

    def clear(self) -> None:
        """Call it at a gap. Otherwise the start of one message could be joined with the end of another."""
        self._by_sender.clear()

    def _drop(self, sender: str) -> None:
        self._on_dropped(self._by_sender.pop(sender).command)
