"""The defaults of the fields that a stored state lacks."""

import json
import time
from collections.abc import Callable
from dataclasses import dataclass, field, make_dataclass
from datetime import date
from decimal import Decimal
from typing import Any
from uuid import UUID, uuid4

import pydantic
import pytest

import hedgerow
from hedgerow.testing import OfflineKey

STORED = '{"count": 1}'


def dataclass_with(annotation: Any, factory: Callable[[], object]) -> Any:
    return make_dataclass("Cart", [("count", int, 0), ("new", annotation, field(default_factory=factory))])


def model_with(annotation: Any, factory: Callable[[], object]) -> Any:
    return pydantic.create_model("Cart", count=(int, 0), new=(annotation, pydantic.Field(default_factory=factory)))


FORMS = pytest.mark.parametrize("form", [dataclass_with, model_with])


@dataclass
class Origin:
    day: date = field(default_factory=date.today)


@dataclass
class Limits:
    retries: int = 3
    tags: list[str] = field(default_factory=list)


def read(state: object, data: bytes, _: hedgerow.Step) -> str:
    if data == b"reject":
        raise hedgerow.Rejected("no")
    if data == b"fail":
        raise OSError("the disk is full")
    return repr(state)


def key_of(kind: Any, stored: str | None) -> OfflineKey[Any, Any]:
    return OfflineKey(hedgerow.KeyState(kind, on_message=read), state=stored)


@FORMS
@pytest.mark.parametrize(
    ("annotation", "factory"),
    [
        (UUID, uuid4),
        (list[str], lambda: [uuid4().hex]),
        (date, date.today),
        (int, lambda: int(time.time())),
        (Origin, Origin),
    ],
)
def test_a_step_that_changes_nothing_stores_a_default_that_would_differ(
    form: Any, annotation: object, factory: Any, caplog: pytest.LogCaptureFixture
) -> None:
    key = key_of(form(annotation, factory), STORED)
    first, stored = key.send(""), key._stored
    assert json.loads(stored or "").keys() == {"count", "new"}
    assert (key.send(""), key._stored is stored, caplog.messages) == (first, True, [])


@FORMS
def test_a_default_inside_a_list_is_stored_and_unknown_fields_stay(form: Any) -> None:
    stored = '{"count": 0, "later": 1, "new": [{}]}'
    key = key_of(form(list[form(UUID, uuid4)], list), stored)  # type: ignore[misc]
    assert key.send("") == key.send("")
    tree = json.loads(key._stored or "")
    assert (tree["later"], tree["new"][0].keys()) == (1, {"count", "new"})


@FORMS
@pytest.mark.parametrize(
    ("annotation", "factory"),
    [
        (list[int], list),
        (list[str], lambda: ["a"]),
        (str, lambda: "eur"),
        (Decimal, lambda: Decimal("0.00")),
        (Limits, Limits),
        (Limits, lambda: Limits(retries=5)),
    ],
)
def test_a_constant_default_causes_no_write(form: Any, annotation: object, factory: Any) -> None:
    (key := key_of(form(annotation, factory), STORED)).send("")
    assert key._stored == STORED


@FORMS
@pytest.mark.parametrize("message", ["reject", "fail"])
def test_a_step_that_does_not_succeed_stores_no_default(form: Any, message: str) -> None:
    with pytest.raises((hedgerow.RejectedError, hedgerow.HandlerFailedError)):
        (key := key_of(form(UUID, uuid4), STORED)).send(message)
    assert key._stored == STORED


@FORMS
def test_a_key_without_a_state_stays_so_and_gets_one_warning(form: Any, caplog: pytest.LogCaptureFixture) -> None:
    key = key_of(form(UUID, uuid4), None)
    assert (key.send("") != key.send(""), key._stored) == (True, None)
    assert ["'new' gets a new default in each step" in each for each in caplog.messages] == [True]


@pytest.mark.parametrize("stored", ["{}", '{"id": ""}'])
def test_a_value_that_the_constructor_fills_in_is_stored(stored: str) -> None:
    @dataclass
    class Cart:
        id: str = ""

        def __post_init__(self) -> None:
            self.id = self.id or uuid4().hex

    key = key_of(Cart, stored)
    assert key.send("") == key.send("")


def test_a_value_that_the_constructor_always_overwrites_causes_no_write() -> None:
    @dataclass
    class Stamped:
        stamp: str = ""

        def __post_init__(self) -> None:
            self.stamp = uuid4().hex

    (key := key_of(Stamped, "{}")).send("")
    assert key._stored == "{}"


@pytest.mark.parametrize(("make_id", "is_stored"), [(lambda: uuid4().hex, True), (lambda: "fixed", False)])
def test_a_migrated_value_is_stored_only_if_it_would_differ_next_time(
    make_id: Callable[[], str], is_stored: bool
) -> None:
    handlers = hedgerow.KeyState(dict, on_message=read, version=2, migrate=lambda state, _: state | {"id": make_id()})
    key = OfflineKey(handlers, state=STORED)
    assert key.send(b"") == key.send(b"")
    assert (key._stored != STORED) == is_stored
