"""The parts that both of Python's drivers share."""

import json
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import hedgerow

URL, ROLES = sys.argv[1:3]
PATIENCE = int(sys.argv[3]) / 1000
_printing = threading.Lock()


def emit(event: str, **fields: object) -> None:
    with _printing:
        print(json.dumps({"event": event, **fields}), flush=True)


def text_of(error: Exception) -> str:
    return f"{error.code if isinstance(error, hedgerow.HedgerowError) else type(error).__name__}: {error}"


@contextmanager
def reported(event: str, **fields: object) -> Iterator[None]:
    """Prints the event after the block, with its duration and its error."""
    start = time.monotonic()
    try:
        yield
    except Exception as error:
        fields["error"] = text_of(error)
    emit(event, ms=(time.monotonic() - start) * 1000, **fields)


def report_run(run: hedgerow.Run[Any]) -> None:
    emit("ran", time=round(run.time.timestamp() * 1000))


@dataclass
class Document:
    text: str = ""
    edits: int = 0

    def edit(self, data: bytes) -> None:
        self.text = data.decode()
        self.edits += 1


@dataclass
class Load:
    kind: str
    workers: int
    count: int
    delay_ms: int
    data: bytes
    is_over: bool = False
    errors: list[str] = field(default_factory=list)

    @staticmethod
    def of(command: dict[str, Any]) -> Load:
        return Load(command["kind"], command["workers"], command["count"], command["delayMs"], b"x" * command["bytes"])

    @property
    def names(self) -> list[str]:
        return [f"{self.kind}-{worker}" for worker in range(self.workers)]


class Messages:
    """A stream's messages, which end with the load."""

    def __init__(self, load: Load) -> None:
        self._load = load
        self.sent = 0

    def __iter__(self) -> Iterator[bytes]:
        while self.sent == 0 or not self._load.is_over:
            self.sent += 1
            yield self._load.data
