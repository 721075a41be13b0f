"""The next step sees a state as this step has left it, or the program is told."""

import json
import threading
from collections import OrderedDict, defaultdict
from collections.abc import Callable
from dataclasses import asdict, dataclass, field, make_dataclass
from datetime import UTC, datetime, timedelta, timezone
from enum import IntEnum, StrEnum
from functools import cached_property
from typing import Any
from zoneinfo import ZoneInfo

import pydantic
import pytest

import hedgerow
from hedgerow.testing import OfflineKey

BERLIN = ZoneInfo("Europe/Berlin")
MORNING = datetime(2030, 10, 26, 9, tzinfo=BERLIN)
REPEATED = [datetime(2030, 10, 27, 2, 30, fold=fold, tzinfo=BERLIN) for fold in (0, 1)]
SKIPPED = datetime(2030, 3, 31, 2, 30, tzinfo=BERLIN)


class Color(StrEnum):
    RED = "red"


class Level(IntEnum):
    LOW = 1


class Moment(datetime):
    pass


@dataclass
class Slot:
    at: datetime


def dataclass_box(annotation: Any) -> Any:
    return make_dataclass("Box", [("item", annotation | None, field(default=None))])


def model_box(annotation: Any) -> Any:
    return pydantic.create_model("Box", item=(annotation | None, None))


BOXES = pytest.mark.parametrize("box", [dataclass_box, model_box])


def after_steps(kind: Any, change: Callable[[Any], object], stored: object = None) -> Any:
    """The state after three equal steps."""
    handlers = hedgerow.KeyState(kind, on_message=lambda state, *_: (change(state), "")[1])
    key = OfflineKey(handlers, key="k/7", state=None if stored is None else json.dumps(stored))
    for _ in range(3):
        key.send("")
    return key.state


def stored_item(kind: Any, value: object) -> Any:
    return after_steps(kind, lambda state: setattr(state, "item", value)).item


@BOXES
@pytest.mark.parametrize("time", [MORNING, *REPEATED, SKIPPED], ids=str)
def test_a_time_in_a_zone_fails_the_step_and_keeps_its_instant_in_utc(box: Any, time: datetime) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=r"'item' would .* lose its time zone: use astimezone\(UTC\)"):
        stored_item(box(datetime), time)
    for zone in (UTC, ZoneInfo("UTC")):
        assert stored_item(box(datetime), time.astimezone(zone)).timestamp() == time.timestamp()


@BOXES
@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (list[datetime], REPEATED),
        (set[datetime], {REPEATED[1]}),
        (dict[datetime, int], {REPEATED[1]: 1}),
        (dict[str, Slot], {str(number): Slot(REPEATED[0]) for number in range(200)}),
    ],
)
def test_times_of_the_repeated_hour_in_a_container_fail_the_step(box: Any, annotation: object, value: Any) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match="lose its time zone"):
        stored_item(box(annotation), value)


def test_a_zone_fails_the_step_though_the_stored_text_stays() -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match="lose its time zone"):
        after_steps(dataclass_box(datetime), lambda box: setattr(box, "item", MORNING), {"item": MORNING.isoformat()})


def test_a_naive_time_with_a_fold_fails_the_step() -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match="lose its fold"):
        stored_item(dataclass_box(datetime), datetime(2030, 10, 27, 2, 30, fold=1))


def test_a_public_attribute_that_is_no_field_fails_the_step_of_a_class_with_post_init() -> None:
    kind = make_dataclass("Box", [("paid", bool, False)], namespace={"__post_init__": lambda _: None})
    with pytest.raises(hedgerow.HandlerFailedError, match="'payed' is no field"):
        after_steps(kind, lambda box: setattr(box, "payed", True))


@BOXES
@pytest.mark.parametrize("zone", [UTC, ZoneInfo("UTC"), timezone(timedelta(hours=2)), None], ids=str)
def test_a_fixed_offset_gets_no_warning(box: Any, zone: Any, caplog: pytest.LogCaptureFixture) -> None:
    assert stored_item(box(datetime), time := MORNING.replace(tzinfo=zone)) == time
    assert caplog.messages == []


def test_a_type_that_restores_its_zone_gets_no_warning(caplog: pytest.LogCaptureFixture) -> None:
    @dataclass
    class Shop:
        item: datetime = MORNING

        def __post_init__(self) -> None:
            self.item = self.item.astimezone(BERLIN)

    assert (stored_item(Shop, REPEATED[1]).fold, caplog.messages) == (1, [])


@pytest.mark.parametrize(
    ("kind", "value", "problem"),
    [
        *((box(str), Color.RED, "another class") for box in (dataclass_box, model_box)),
        (dataclass_box(list[int]), [Level.LOW], "another class"),
        (dataclass_box(dict[str, int]), {Color.RED: 1}, "another class"),
        (dataclass_box(datetime), Moment(2030, 1, 2), "another class"),
        (model_box(dict[str, int]), defaultdict(int, a=1), "another class"),
        (model_box(dict[str, int]), OrderedDict(a=1), "another class"),
        (model_box(Color), "red", "another class"),
        (model_box(set[int]), frozenset({1}), "another class"),
    ],
)
def test_a_value_that_returns_equal_but_behaves_otherwise_gets_one_warning(
    kind: Any, value: object, problem: str, caplog: pytest.LogCaptureFixture
) -> None:
    assert stored_item(kind, value) == value
    assert [problem in each for each in caplog.messages] == [True]


@dataclass
class Capped:
    count: int = 0

    def __post_init__(self) -> None:
        self.count = min(self.count, 5)
        self.seen = 0
        self.lock = threading.Lock()

    @cached_property
    def double(self) -> int:
        return 2 * self.count


@dataclass
class Plain:
    count: int = 0


class Private(pydantic.BaseModel):
    _seen: int = 0


@pytest.mark.parametrize(
    ("kind", "name", "problem"),
    [
        (Capped, "count", "'count' is read back as another value"),
        (Capped, "seen", "'seen' is not stored"),
        (Plain, "_seen", "'_seen' is not stored"),
        (Private, "_seen", "'_seen' is not stored"),
    ],
)
def test_a_change_that_the_next_step_would_not_see_gets_one_warning(
    kind: type, name: str, problem: str, caplog: pytest.LogCaptureFixture
) -> None:
    after_steps(kind, lambda state: setattr(state, name, 9))
    assert [problem in each for each in caplog.messages] == [True]


def test_a_cache_and_a_lock_get_no_warning(caplog: pytest.LogCaptureFixture) -> None:
    assert after_steps(Capped, lambda state: setattr(state, "count", state.double * 0 + 1)).count == 1
    assert caplog.messages == []


def test_a_constructor_may_link_its_parts_to_their_parent(caplog: pytest.LogCaptureFixture) -> None:
    @dataclass
    class Family:
        child: Plain = field(default_factory=Plain)

        def __post_init__(self) -> None:
            vars(self.child)["_parent"] = self

    assert after_steps(Family, lambda family: setattr(family.child, "count", 1)).child.count == 1
    assert caplog.messages == []


def test_a_set_that_pydantic_writes_in_another_order_gets_no_warning(caplog: pytest.LogCaptureFixture) -> None:
    assert after_steps(model_box(set[int]), lambda _: None, {"item": [7, 15]}).item == {7, 15}
    assert caplog.messages == []


@dataclass
class Board:
    revenue: int = 0
    open: dict[str, Plain] = field(default_factory=dict)
    done: list[Plain] = field(default_factory=list)
    current: Plain | None = None


def test_a_stored_field_that_the_type_lacks_gets_one_warning(caplog: pytest.LogCaptureFixture) -> None:
    after_steps(
        Board,
        lambda _: None,
        {"takings": 5, **asdict(Board()), "open": {name: {**asdict(Plain()), "note": 1} for name in "abc"}},
    )
    assert [each.split(",")[0] for each in caplog.messages] == [
        "the state of 'k/7' has the field 'takings'",
        "the state of 'k/7' has the field 'open.a.note'",
    ]
    assert all(each.endswith("to dropped_fields if you have removed it") for each in caplog.messages)


@pytest.mark.parametrize(
    ("change", "copies"),
    [
        (lambda board: board.done.append(board.open.pop("a")), 1),
        (lambda board: setattr(board, "current", board.open.pop("a")), 1),
        (lambda board: board.open.update(b=board.open.pop("a")), 1),
        (lambda board: board.done.append(board.open["a"]), 2),
        (lambda board: board.open.clear(), 0),
    ],
)
def test_an_object_that_moves_keeps_its_unknown_field(change: Callable[[Board], object], copies: int) -> None:
    handlers = hedgerow.KeyState(Board, on_message=lambda board, *_: (change(board), "")[1])
    (key := OfflineKey(handlers, state='{"open": {"a": {"count": 1, "note": 1}}}')).send("")
    assert (key._stored or "").count('"note"') == copies
