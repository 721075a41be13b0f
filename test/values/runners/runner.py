"""Python's runner of the table of values. README.md describes its commands."""

import json
import logging
import math
import sys
from collections.abc import Callable, Sequence
from dataclasses import field, make_dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from functools import cache
from pathlib import Path
from typing import Any
from uuid import UUID

import value_types
from pydantic import BaseModel

import hedgerow

IMPORTED = (math, Sequence, date, datetime, timedelta, timezone, Decimal, UUID, Any)
NAMES = {**vars(value_types), **{each.__name__: each for each in IMPORTED}, "UTC": UTC}

warnings: list[str] = []


class WarningCollector(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        if record.levelno == logging.WARNING:
            warnings.append(record.getMessage())


def evaluate(text: str) -> Any:
    return eval(text, NAMES)


def verdict_on(got: object, expected: str | None) -> str:
    """`==` alone takes 1 for True, and ignores a time's offset and a model's unset fields."""

    def traits(value: object) -> object:
        offset = value.utcoffset() if isinstance(value, datetime) else None
        return value, type(value), offset, value.model_fields_set if isinstance(value, BaseModel) else None

    return "same" if expected is not None and traits(got) == traits(evaluate(expected)) else ascii(got)


class ActorBuilder:
    def __init__(self) -> None:
        self.fields: list[Any] = [("steps", int, 0)]
        self.methods: dict[str, Any] = {}

    def add_field(self, name: str, kind: object) -> type:
        box = make_dataclass(f"Box_{name}", [("value", kind)])
        self.fields.append((name, box | None, field(default=None)))
        return box

    def add_method(self, name: str, function: Callable[..., object], result: object, **parameters: object) -> None:
        function.__name__ = name
        function.__annotations__ = {**parameters, "return": result}
        self.methods[name] = hedgerow.method(function)

    def build(self, prefix: str) -> Any:
        return hedgerow.actor(prefix)(make_dataclass("Values", self.fields, namespace=self.methods))


served, called, written, read = ActorBuilder(), ActorBuilder(), ActorBuilder(), ActorBuilder()


def add_sender(number: int, kind: object, value: str) -> None:
    name = f"c{number}"
    box = written.add_field(name, kind)
    served.add_method(f"give{number}", lambda self, step: evaluate(value), kind)
    called.add_method(f"take{number}", lambda self, step, got: "", str, got=kind)
    written.add_method(f"write{number}", lambda self, step: setattr(self, name, box(evaluate(value))), None)
    written.add_method(f"check{number}", lambda self, step: verdict_on(getattr(self, name).value, value), str)


def add_receiver(number: int, kind: object, arrives: str | None) -> None:
    def check(self: Any, step: hedgerow.Step, replaces: bool) -> str:
        box = getattr(self, f"c{number}")
        verdict = verdict_on(box.value, arrives)
        if replaces and arrives is not None:
            box.value = evaluate(arrives)
        self.steps += 1
        return verdict

    read.add_field(f"c{number}", kind)
    served.add_method(f"take{number}", lambda self, step, got: verdict_on(got, arrives), str, got=kind)
    called.add_method(f"give{number}", lambda self, step: None, kind)
    read.add_method(f"check{number}", check, str, replaces=bool)


cases = {case["number"]: case for case in json.loads(Path(sys.argv[2]).read_text("utf-8"))}
for case in cases.values():
    if "value" in case:
        add_sender(case["number"], evaluate(case["type"]), case["value"])
    if "readAs" in case:
        add_receiver(case["number"], evaluate(case["readAs"]), case.get("arrives"))
Called = called.build("calls/")


@cache
def handle_at(owner: str) -> Any:
    return hedgerow.connect(owner, timeout=60).actor(Called, "1")


def call(way: str, number: str, owner: str) -> dict[str, str]:
    case, handle = cases[int(number)], handle_at(owner)
    try:
        if way == "argument":
            return {"verdict": handle.call(getattr(Called, f"take{number}"), evaluate(case["value"]))}
        return {"verdict": verdict_on(handle.call(getattr(Called, f"give{number}")), case.get("arrives"))}
    except hedgerow.HedgerowError as error:
        return {"code": error.code, "message": str(error)}
    except TypeError as error:
        return {"code": "invalid_argument", "message": str(error)}


logging.getLogger("hedgerow").addHandler(WarningCollector())
with hedgerow.attach(sys.argv[1], actors=[served.build("calls/"), written.build("written/"), read.build("read/")]):
    for line in sys.stdin:
        verb, *words = line.split()
        print(json.dumps(warnings if verb == "warnings" else call(verb, *words)), flush=True)
        if verb == "warnings":
            warnings.clear()
