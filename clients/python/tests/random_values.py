"""Random types and their values, for the property tests of states and calls."""

import dataclasses
import os
import random
from collections import OrderedDict, defaultdict
from collections.abc import Callable, Sequence
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum, Flag, IntEnum, StrEnum
from functools import partial
from typing import Any, Literal, NamedTuple
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
from typing_extensions import TypedDict

SEED = int(os.environ.get("TEST_SEED", "0"))
ROUNDS = int(os.environ.get("TEST_STATE_ROUNDS", "150"))
SEEDS = [f"{SEED}/{number}" for number in range(ROUNDS)]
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
    (timedelta, [timedelta(0), timedelta(days=-400, microseconds=1)], [1, "PT1S"]),
    (time, [time(9), time(9, 0, 0, 1, UTC)], [time(9, tzinfo=BERLIN), NOON]),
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


FORMS = ["leaf", "any", "list", "tuple", "pair", "sequence", "set", "dict", "record", "typed dict", "union", "generic"]


class AnySequence(tuple[object, ...]):
    """A value for `Sequence`, which may return as a list."""


@dataclasses.dataclass
class Box[Item]:
    field_0: Item | None = None


class Shape(NamedTuple):
    annotation: Any
    draw: Callable[[], Any]


class Generator:
    def __init__(self, seed: str, doubtful_share: float) -> None:
        self._random = random.Random(seed)
        self._doubtful_share = doubtful_share

    def record(self, depth: int, tag: str | None = None) -> Shape:
        shapes = self._fields(depth)
        fields: dict[str, Any] = {name: (each.annotation | None, None) for name, each in shapes.items()}
        if tag is not None:
            fields["field_tag"] = (Literal[tag], tag)
        form = self._random.choice(["model", "plain", "slots", "own code"])
        if form == "model":
            kind: Any = pydantic.create_model(f"Model{tag or ''}", **fields)
        else:
            code = {"__post_init__": lambda _: None} if form == "own code" else {}
            items = [(name, annotation, default) for name, (annotation, default) in fields.items()]
            kind = dataclasses.make_dataclass(f"Record{tag or ''}", items, namespace=code, slots=form == "slots")

        def draw() -> object:
            record = kind()
            for name, value in self._draw_some(shapes).items():
                setattr(record, name, value)
            return record

        return Shape(kind, draw)

    def _fields(self, depth: int) -> dict[str, Shape]:
        return {f"field_{number}": self._shape(depth) for number in range(self._random.randint(1, 3))}

    def _draw_some(self, shapes: dict[str, Shape]) -> dict[str, object]:
        return {name: shape.draw() for name, shape in shapes.items() if self._random.random() < 0.8}

    def _shape(self, depth: int) -> Shape:
        form = self._random.choice(FORMS) if depth else "leaf"
        if form in ("leaf", "any"):
            return self._leaf([ANY] if form == "any" else LEAVES)
        if form == "record":
            return self.record(depth - 1)
        if form == "typed dict":
            shapes = self._fields(depth - 1)
            make: Any = TypedDict
            kind = make("Keys", {name: each.annotation for name, each in shapes.items()}, total=False)
            return Shape(kind, lambda: self._draw_some(shapes))
        if form == "union":
            members = [self.record(depth - 1, tag) for tag in "ab"]
            return Shape(members[0].annotation | members[1].annotation, lambda: self._random.choice(members).draw())
        item = self._leaf(LEAVES) if form == "set" else self._shape(depth - 1)
        generic: Any = {"generic": Box, "pair": tuple, "sequence": Sequence}.get(form)
        if form == "generic":
            return Shape(generic[item.annotation], lambda: Box(item.draw()))
        if form == "pair":
            return Shape(generic[Literal["pair"], item.annotation], lambda: ("pair", item.draw()))
        if form == "sequence":
            return Shape(generic[item.annotation], lambda: AnySequence([item.draw(), item.draw()]))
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


def behavior_of(value: Any, *, with_unset: bool = False) -> object:
    """What a step can observe of a value. It shares no code with the client. As in JSON, 1 and 1.0 are one number."""
    kind, inner = type(value), partial(behavior_of, with_unset=with_unset)
    if kind is datetime:
        return value.isoformat(), (value + timedelta(days=180)).isoformat(), value.fold
    if kind is time:
        return value.isoformat(), value.tzinfo is None
    if isinstance(value, pydantic.BaseModel):
        return kind, [inner(each) for _, each in value], with_unset and value.model_fields_set
    if dataclasses.is_dataclass(value):
        return kind, [inner(getattr(value, each.name)) for each in dataclasses.fields(value)]
    if isinstance(value, dict):
        return kind, [(inner(key), inner(item)) for key, item in value.items()]
    if isinstance(value, list | tuple):
        return list if kind is AnySequence else kind, [inner(each) for each in value]
    if isinstance(value, set):
        return kind, frozenset(map(inner, value))
    return value if kind in (int, float) else (kind, value.value if isinstance(value, Enum) else repr(value))
