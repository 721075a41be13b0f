"""The types of states, arguments and results beyond plain dataclasses and containers."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, datetime, time, timedelta
from enum import Enum
from types import MappingProxyType, ModuleType
from typing import Annotated, Any, Generic, Literal, NamedTuple, NotRequired, Required, TypedDict, TypeVar
from zoneinfo import ZoneInfo

import pydantic
import pytest
from echo import Echo
from nodes import raises

import hedgerow
from hedgerow.testing import OfflineActor, OfflineKey

T = TypeVar("T")


class Means(Enum):
    CASH = "cash"


@dataclass
class Card:
    number: str = ""
    kind: Literal["card", "debit"] = "card"


@dataclass
class Cash:
    kind: Literal[Means.CASH] = Means.CASH


class Voucher(TypedDict):
    kind: Literal["voucher"]
    valid_for: NotRequired[timedelta]


class Transfer(pydantic.BaseModel):
    means: Literal["transfer"] = pydantic.Field("transfer", alias="kind")


@dataclass
class Split:
    parts: list[Card | Split]
    kind: Literal["split"] = "split"


Payment = Card | Cash | Voucher | Transfer | Split


@dataclass
class Page(Generic[T]):
    items: list[T] = field(default_factory=list)
    next: Page[T] | None = None


@dataclass
class Delays(Page[timedelta]):
    pass


class Entry(TypedDict, Generic[T], total=False):
    value: Required[T]
    note: str


class Point(NamedTuple):
    x: float
    at: time


class Series(pydantic.BaseModel):
    rows: Sequence[Sequence[int]] | None = None


MINUTE = timedelta(minutes=1)
CARD = {"number": "", "kind": "card"}


def key_of(annotation: object, value: object, stored: object = None) -> OfflineKey[Any, Any]:
    """Its step stores the value, unless that is None, and counts itself."""

    def on_message(box: Any, *_: object) -> None:
        box.item, box.count = box.item if value is None else value, box.count + 1

    box = make_dataclass("Box", [("item", annotation | None, None), ("count", int, 0)])  # type: ignore[operator]
    return OfflineKey(hedgerow.KeyState(box, on_message=on_message), state=stored and json.dumps({"item": stored}))


def stored_item(key: OfflineKey[Any, Any]) -> object:
    key.send("")
    return json.loads(key._stored or "")["item"]


@pytest.mark.parametrize(
    ("annotation", "value", "tree", "arrives"),
    [
        (timedelta, timedelta(seconds=90), "PT1M30S", None),
        (timedelta, -timedelta(days=1, seconds=0.5), "-P1DT0.5S", None),
        (timedelta, timedelta(0), "PT0S", None),
        (time, time(9, 30), "09:30:00", None),
        (Voucher, {"kind": "voucher"}, {"kind": "voucher"}, None),
        (Entry[timedelta], {"note": "", "value": MINUTE}, {"note": "", "value": "PT1M"}, None),
        (Point, Point(1.5, time(9)), [1.5, "09:00:00"], None),
        (Payment, Card(kind="debit"), {"number": "", "kind": "debit"}, None),
        (Payment, Cash(), {"kind": "cash"}, None),
        (Payment, {"kind": "voucher", "valid_for": MINUTE}, {"kind": "voucher", "valid_for": "PT1M"}, None),
        (Payment, Transfer(kind="transfer"), {"kind": "transfer"}, None),
        (Payment | int, Split([Card()]), {"parts": [CARD], "kind": "split"}, None),
        (Annotated[Card | Cash, pydantic.Field(discriminator="kind")] | Split, Card(), CARD, None),
        (Literal["a"] | Literal["b"], "b", "b", None),
        (Page[Card], Page[Card]([Card()], Page()), {"items": [CARD], "next": {"items": [], "next": None}}, None),
        (Page, Page([{"a": 1}]), {"items": [{"a": 1}], "next": None}, None),
        (Delays, Delays([MINUTE]), {"items": ["PT1M"], "next": None}, None),
        (Sequence[int], (1, 2), [1, 2], [1, 2]),
        (Sequence[Series], (Series(),), [{"rows": None}], [Series()]),
        (Mapping[str, Sequence[int]], MappingProxyType({"a": range(2)}), {"a": [0, 1]}, {"a": [0, 1]}),
        (Set[int], {2, 1}, [1, 2], frozenset({1, 2})),
        (Series, Series(rows=((1,), [2])), {"rows": [[1], [2]]}, Series(rows=[[1], [2]])),
    ],
)
def test_an_ordinary_type_is_an_argument_a_result_and_a_state(
    annotation: Any, value: object, tree: object, arrives: object, caplog: pytest.LogCaptureFixture
) -> None:
    expected, owner, key = arrives or value, Echo(annotation), key_of(annotation, value)
    assert json.loads(owner.method.encode_call([value], {}))["args"] == [tree] == [stored_item(key)]
    for each in owner.call(value), owner.received[0], key.state.item:  # type: ignore[union-attr]
        assert (each, type(each)) == (expected, type(expected))
    assert caplog.messages == []


@pytest.mark.parametrize(
    "duration", [timedelta(days=400, microseconds=1), timedelta(hours=-25), timedelta(seconds=10), timedelta.min]
)
def test_pydantic_and_a_dataclass_read_each_others_durations(duration: timedelta) -> None:
    model = pydantic.create_model("Wait", delay=(timedelta, ...))
    assert Echo(model).call(model(delay=duration), Echo(make_dataclass("Wait", [("delay", timedelta)]))) == model(
        delay=duration
    )


@pytest.mark.parametrize(
    ("annotation", "tree", "problem"),
    [
        *((timedelta, each, "is no value of timedelta") for each in ("P", "PT", "P1M", "90s", "P9999999999D")),
        (Voucher, {}, "'kind' of .* is missing"),
        (Entry[int], {"value": "1"}, "'value' of .* is str, not int"),
        (Point, [1], "has 1 items, not 2"),
        (Payment, {"kind": "gold"}, "'kind' of .* is none of .*'voucher'"),
        (Payment, {"kind": []}, "'kind' of .* is none of"),
        (Payment, {"Kind": "card"}, "'kind' of .* is missing, and 'Kind' is unknown"),
        (Page[int], {"next": {"items": ["1"]}}, "'next.items.0' of .* is str, not int"),
    ],
)
def test_json_of_another_type_is_refused_with_its_field(annotation: object, tree: object, problem: str) -> None:
    with raises("invalid_argument", problem):
        Echo(annotation).call_with_json(tree)


@pytest.mark.parametrize(
    ("annotation", "value", "problem"),
    [
        (Entry[int], {"value": 1, "notes": ""}, "'notes' of .* has no annotation in Entry"),
        (Entry[int], {}, "'value' of .* is missing"),
        (Sequence[str], "ab", "is str, not Sequence"),
        (Sequence[int], {1}, "is set, not Sequence"),
        (Payment, Page(), r"is Page, not Card \| Cash"),
        (time, time(9, tzinfo=ZoneInfo("Europe/Berlin")), "has a zone"),
    ],
)
def test_a_value_that_would_not_arrive_is_not_sent(annotation: object, value: object, problem: str) -> None:
    with pytest.raises(TypeError, match=problem):
        Echo(annotation).call(value)


def test_a_union_without_a_tag_is_refused_with_that_fix() -> None:
    with pytest.raises(TypeError, match="is Card or Page, which JSON cannot tell apart: give each a tag such as"):
        Echo(Card | Page[int])


@pytest.mark.parametrize(
    ("annotation", "stored"),
    [
        (Payment, {"kind": "voucher", "later": 1}),
        (Page[Card], {"items": [{**CARD, "later": 1}], "next": None}),
        (datetime, "2030-01-02T12:00:00.123456789Z"),
        (pydantic.RootModel[list[datetime]], ["2030-01-02T12:00:00.000000001+01:00"]),
    ],
)
def test_a_step_stores_what_it_did_not_change_as_it_was_stored(annotation: object, stored: object) -> None:
    assert stored_item(key_of(annotation, None, stored)) == stored


@pytest.mark.parametrize("annotation", [dict[str, list[float]], pydantic.RootModel[dict[str, list[float]]]])
def test_an_unchanged_integer_in_a_float_stays_an_integer_for_go(annotation: object) -> None:
    stored = {"a": [3, 0.5, 4.0]}
    assert repr(stored_item(key_of(annotation, None, stored))) == repr(stored)


@pytest.mark.parametrize("annotation", [list[float], pydantic.RootModel[list[float]]])
def test_a_large_float_without_an_exponent_arrives_as_that_float(
    annotation: object, caplog: pytest.LogCaptureFixture
) -> None:
    assert Echo(annotation).call_with_json([123456789012345670000]) == [1.2345678901234567e20]
    assert caplog.messages == []


def test_a_changed_time_and_another_member_of_a_union_get_nothing_of_the_stored_value() -> None:
    later = datetime(2031, 1, 2, tzinfo=UTC)
    assert stored_item(key_of(datetime, later, "2030-01-02T12:00:00.123456789Z")) == later.isoformat()
    assert stored_item(key_of(Payment, Cash(), {**CARD, "expiry": "1/30"})) == {"kind": "cash"}


class Counts(TypedDict, total=False):
    a: int


def test_a_generic_dataclass_and_a_typed_dict_are_whole_states() -> None:
    pages = hedgerow.KeyState(Page[timedelta], on_message=lambda page, *_: page.items.append(MINUTE))
    counts = hedgerow.KeyState(Counts, on_message=lambda state, *_: state.update({"a": 1}))
    for handlers, stored in (pages, '{"items":["PT1M"],"next":null}'), (counts, '{"a":1}'):
        (key := OfflineKey[Any, Any](handlers)).send("")
        assert key._stored == stored
    with pytest.raises(TypeError, match="'kind' of Voucher has no default: make it NotRequired"):
        hedgerow.KeyState(Voucher, on_message=lambda *_: None)


NEWER_SYNTAX = """
from dataclasses import dataclass, field
from datetime import timedelta
from typing import TYPE_CHECKING, Literal
import hedgerow
if TYPE_CHECKING:
    import asyncio, threading
    from hedgerow import Step

type Term = Number | Sum
type Pair[T] = tuple[T, T]

@hedgerow.actor("a/")
@dataclass
class Sums:
    last: Term | None = None

    @hedgerow.method
    def keep(self, step: Step[threading.Event], term: Term, box: Box[timedelta]) -> Sums:
        self.last = term
        return self

    def on_alarm(self, step: Step) -> None: ...

@dataclass
class Number:
    kind: Literal["number"] = "number"

@dataclass
class Sum:
    terms: Pair[Term]
    kind: Literal["sum"] = "sum"

@dataclass
class Box[T]:
    item: T
"""


@pytest.mark.parametrize("future", ["", "from __future__ import annotations"])
def test_a_step_that_only_type_checkers_know_is_accepted(future: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "declared", module := ModuleType("declared"))
    exec(compile(future + NEWER_SYNTAX, "declared", "exec", dont_inherit=True), vars(module))
    term = module.Sum((module.Number(), module.Number()))
    assert OfflineActor(module.Sums).call(module.Sums.keep, term, module.Box(MINUTE)).last == term
