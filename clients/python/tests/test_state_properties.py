"""Random types and values: the next step sees what a step has left, or there is an error or a warning."""

import dataclasses
import os
import random
from collections import OrderedDict, defaultdict
from collections.abc import Callable
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum, Flag, IntEnum, StrEnum
from functools import partial
from typing import Any, Literal, NamedTuple
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
import pytest

import hedgerow
from hedgerow.testing import OfflineKey

SEED = int(os.environ.get("TEST_SEED", "0"))
ROUNDS = int(os.environ.get("TEST_STATE_ROUNDS", "150"))
BERLIN = ZoneInfo("Europe/Berlin")

Color = StrEnum("Color", ["red", "blue"])
Level = IntEnum("Level", ["low", "high"])
Right = Flag("Right", ["read", "write"])
NOON = datetime(2030, 10, 26, 12, 0, 0, 123456)
REPEATED = datetime(2030, 10, 27, 2, 30, fold=1)

LEAVES: list[tuple[Any, list[Any], list[Any]]] = [
    (str, ["", "é🙂\0", "1", "__proto__"], [Color.red, "\ud800", 1, b"a"]),
    (int, [0, -1, 2**53 + 1, 2**70], [True, Level.low, 2.0, 1.5, "1"]),
    (bool, [True, False], [1, None]),
    (float, [0.1, -0.0, 1e300, 5e-324], [1, 2**53 + 1, float("nan"), float("inf"), Decimal(1), True]),
    (bytes, [b"", b"abc"], [b"\xff", bytearray(b"a"), "a"]),
    (Decimal, [Decimal("1.10"), Decimal("1E+3")], [Decimal("NaN"), 1, 0.1]),
    (UUID, [UUID(int=1)], [str(UUID(int=1))]),
    (date, [date.min, date.max], [NOON]),
    (Color, list(Color), ["red"]),
    (Level, list(Level), [1]),
    (Right, [Right.read, Right.write], [Right(0), Right(3)]),
    (Literal["a", 1], ["a", 1], [True, 1.0, "b"]),
    (
        datetime,
        [NOON, NOON.replace(tzinfo=UTC), NOON.replace(tzinfo=timezone(-timedelta(minutes=90)))],
        [REPEATED, NOON.replace(tzinfo=BERLIN), REPEATED.replace(tzinfo=BERLIN), datetime(1890, 1, 1, tzinfo=BERLIN)],
    ),
]
"""Each type with values that must return in silence, and with doubtful ones. They can be keys and items of sets."""
ANY = (Any, [None, 1, 1.0, True, {"b": [1], "a": {}}], [(1,), {1}, {1: 2}, NOON, Color.red, OrderedDict(a=1)])


class Shape(NamedTuple):
    annotation: Any
    draw: Callable[[], Any]


class Generator:
    def __init__(self, seed: str, doubtful_share: float) -> None:
        self._random = random.Random(seed)
        self._doubtful_share = doubtful_share

    def record(self, depth: int) -> Shape:
        shapes = {f"field{number}": self._shape(depth) for number in range(self._random.randint(1, 3))}
        fields: dict[str, Any] = {name: (each.annotation | None, None) for name, each in shapes.items()}
        form = self._random.choice(["model", "plain", "slots", "own code"])
        if form == "model":
            kind: Any = pydantic.create_model("Model", **fields)
        else:
            code = {"__post_init__": lambda _: None} if form == "own code" else {}
            items = [(name, annotation, None) for name, (annotation, _) in fields.items()]
            kind = dataclasses.make_dataclass("Record", items, namespace=code, slots=form == "slots")

        def draw() -> object:
            record = kind()
            for name, shape in shapes.items():
                setattr(record, name, shape.draw())
            return record

        return Shape(kind, draw)

    def _shape(self, depth: int) -> Shape:
        form = self._random.choice(["leaf", "any", "list", "tuple", "set", "dict", "record"]) if depth else "leaf"
        if form in ("leaf", "any"):
            return self._leaf([ANY] if form == "any" else LEAVES)
        if form == "record":
            return self.record(depth - 1)
        item = self._leaf(LEAVES) if form == "set" else self._shape(depth - 1)
        if form == "dict":
            key = self._leaf([each for each in LEAVES if each[0] in (str, int, Color, UUID, datetime)])
            pair = Shape(None, lambda: (key.draw(), item.draw()))
            return self._container(dict, (key.annotation, item.annotation), pair, [partial(defaultdict, int)])
        if form == "tuple":
            return self._container(tuple, (item.annotation, ...), item, [list])
        return self._container(list if form == "list" else set, item.annotation, item, [tuple])

    def _leaf(self, leaves: list[Any]) -> Shape:
        annotation, sound, doubtful = self._random.choice(leaves)
        return Shape(annotation, lambda: self._choose(sound, doubtful))

    def _container(self, kind: Any, arguments: object, item: Shape, doubtful: list[Any]) -> Shape:
        def draw() -> object:
            items = [item.draw() for _ in range(self._random.choice([0, 1, 2, 9]))]  # 9 takes the paths for bulk
            try:
                return self._choose([kind], doubtful)(items)
            except TypeError:  # a bytearray has no hash
                return kind()

        return Shape(kind[arguments], draw)

    def _choose(self, sound: list[Any], doubtful: list[Any]) -> Any:
        return self._random.choice(doubtful if self._random.random() < self._doubtful_share else sound)


def behavior_of(value: Any) -> object:
    """What a step can observe of a value. It shares no code with the client. As in JSON, 1 and 1.0 are one number."""
    kind = type(value)
    if kind is datetime:
        return value.isoformat(), (value + timedelta(days=180)).isoformat(), value.fold
    if isinstance(value, pydantic.BaseModel):
        return kind, [behavior_of(each) for _, each in value]
    if dataclasses.is_dataclass(value):
        return kind, [behavior_of(getattr(value, each.name)) for each in dataclasses.fields(value)]
    if isinstance(value, dict):
        return kind, [(behavior_of(key), behavior_of(item)) for key, item in value.items()]
    if isinstance(value, list | tuple):
        return kind, [behavior_of(each) for each in value]
    if isinstance(value, set):
        return kind, frozenset(map(behavior_of, value))
    return value if kind in (int, float) else (kind, value.value if isinstance(value, Enum) else repr(value))


def outcome_of(seed: str, doubtful_share: float, caplog: pytest.LogCaptureFixture) -> str:
    shape, seen = Generator(seed, doubtful_share).record(2), list[object]()
    left = shape.draw()

    def on_message(state: Any, data: bytes, _: hedgerow.Step) -> None:
        seen.append(behavior_of(state))
        for name in type(state).__annotations__ if data else ():
            setattr(state, name, getattr(left, name))

    key = OfflineKey(hedgerow.KeyState(shape.annotation, on_message=on_message))
    caplog.clear()
    try:
        key.send("change")
    except hedgerow.HandlerFailedError as error:
        return "error" if "the new state of 'offline' cannot be stored" in error.message else error.message
    key.send("")
    return "warning" if caplog.messages else "same" if seen[1] == behavior_of(left) else "silent change"


def outcomes(doubtful_share: float, caplog: pytest.LogCaptureFixture) -> dict[str, str]:
    """One seed for each outcome."""
    seeds = [f"{SEED}/{number}" for number in range(ROUNDS)]
    return {outcome_of(seed, doubtful_share, caplog): seed for seed in seeds}


def test_a_sound_value_returns_without_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    assert (found := outcomes(0, caplog)).keys() == {"same"}, found


def test_no_doubtful_value_changes_in_silence(caplog: pytest.LogCaptureFixture) -> None:
    assert (found := outcomes(0.15, caplog)).keys() == {"same", "warning", "error"}, found


def test_control_without_the_comparison_values_change_in_silence(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._states.state_json.differences_after", lambda *_: ())
    assert "silent change" in outcomes(0.15, caplog)
