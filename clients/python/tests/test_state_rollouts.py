"""Old and new code take turns on one state. A step keeps what its type lacks, or fails and stores nothing."""

import json
import sys
from collections.abc import Callable
from dataclasses import dataclass, field, make_dataclass, replace
from enum import Enum
from typing import Any, NotRequired, TypedDict

import pydantic
import pytest
from echo import Echo

import hedgerow
from hedgerow.testing import OfflineKey


@dataclass(frozen=True)
class Line:
    sku: str
    quantity: int = 1
    currency: str = "EUR"


@dataclass
class Order:
    lines: list[Line] = field(default_factory=list)
    shipped: list[Line] = field(default_factory=list)


TEA = {"sku": "tea", "quantity": 1, "currency": "EUR", "discount": 10}
JAM = {"sku": "jam", "quantity": 1, "currency": "EUR", "discount": 20}
ORDER = {"lines": [TEA, JAM], "shipped": []}


def after_step(kind: Any, stored: object, change: Callable[[Any], object], **options: Any) -> Any:
    handlers = hedgerow.KeyState(kind, on_message=lambda state, *_: (change(state), "")[1], **options)
    key = OfflineKey(handlers, state=(text := json.dumps(stored)))
    try:
        key.send("")
    except hedgerow.HedgerowError:
        assert key._stored == text
        raise
    return json.loads(key._stored or "")


def replacing(index: int, **changes: Any) -> Callable[[Any], object]:
    return lambda order: order.lines.__setitem__(index, replace(order.lines[index], **changes))


def discounts_of(order: dict[str, Any]) -> list[list[object]]:
    return [[line.get("discount") for line in order[name]] for name in ("lines", "shipped")]


@pytest.mark.parametrize(
    ("change", "discounts"),
    [
        (replacing(0, quantity=2), [[10, 20], []]),
        (lambda order: setattr(order, "lines", [replace(each, quantity=2) for each in order.lines]), [[10, 20], []]),
        (lambda order: setattr(order, "lines", [replace(order.lines[1], quantity=2)]), [[20], []]),
        (lambda order: order.shipped.append(order.lines.pop()), [[10], [20]]),
        (lambda order: order.lines.pop(0), [[20], []]),
        (lambda order: (order.lines.pop(0), order.lines.append(Line("oil"))), [[20, None], []]),
        (lambda order: order.lines.clear(), [[], []]),
    ],
)
def test_a_line_that_stays_keeps_its_unknown_field_and_a_removed_one_is_no_loss(
    change: Callable[[Order], object], discounts: list[list[object]]
) -> None:
    assert discounts_of(after_step(Order, ORDER, change)) == discounts


@pytest.mark.parametrize(
    "change",
    [
        replacing(0, currency="USD"),
        lambda order: order.lines.__setitem__(0, Line("oil")),
        lambda order: order.lines.append(replace(order.lines.pop(0), quantity=2)),
        lambda order: order.shipped.append(replace(order.lines.pop(0), quantity=2)),
    ],
)
def test_a_line_that_may_be_a_changed_copy_fails_the_step_until_its_field_is_listed(
    change: Callable[[Order], object],
) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=r"'lines.0.discount' would be lost.*dropped_fields"):
        after_step(Order, ORDER, change)
    assert "10" not in json.dumps(after_step(Order, ORDER, change, dropped_fields=["discount"]))


def test_a_copy_with_an_id_keeps_its_unknown_field_and_another_id_gets_none() -> None:
    line = make_dataclass("Line", [("id", int), ("status", str)])
    kind = make_dataclass("Order", [("lines", list[line], field(default_factory=list))])  # type: ignore[valid-type]
    stored = {"lines": [{"id": 1, "status": "open", "discount": 10}]}
    assert after_step(kind, stored, replacing(0, status="paid")) == {
        "lines": [{"id": 1, "status": "paid", "discount": 10}]
    }
    assert after_step(kind, stored, replacing(0, id=2)) == {"lines": [{"id": 2, "status": "open"}]}


def test_a_line_under_an_alias_keeps_its_unknown_field_when_it_changes_in_place_or_moves() -> None:
    class Item(pydantic.BaseModel):
        status: str

    class Cart(pydantic.BaseModel):
        open_items: list[Item] = pydantic.Field(default=[], alias="openItems")
        paid_items: list[Item] = pydantic.Field(default=[], alias="paidItems")

    def pay(cart: Cart) -> None:
        cart.paid_items.append(cart.open_items.pop())
        cart.paid_items[0].status = "paid"

    stored = {"openItems": [{"status": "open", "discount": 10}], "paidItems": []}
    assert after_step(Cart, stored, pay) == {"openItems": [], "paidItems": [{"status": "paid", "discount": 10}]}


class Plan(Enum):
    UNKNOWN = "unknown"

    @classmethod
    def _missing_(cls, value: object) -> Plan:
        return cls.UNKNOWN


def dataclass_of(**fields: Any) -> Any:
    return make_dataclass("Bill", [(name, type(value), value) for name, value in fields.items()])


def model_of(**fields: Any) -> Any:
    definitions: dict[str, Any] = {name: (type(value), value) for name, value in fields.items()}
    return pydantic.create_model("Bill", **definitions)


FORMS = pytest.mark.parametrize("form", [dataclass_of, model_of])


def count(state: Any) -> None:
    state.steps += 1


@FORMS
def test_a_value_that_an_enum_replaces_stays_stored(form: Any) -> None:
    assert after_step(form(steps=0, plan=Plan.UNKNOWN), {"steps": 0, "plan": "gold"}, count) == {
        "steps": 1,
        "plan": "gold",
    }


@FORMS
def test_a_rename_without_a_version_fails_before_the_handler_and_migrate_repairs_it(form: Any) -> None:
    kind, stored, charged = form(steps=0, amount=0), {"steps": 0, "cents": 500}, list[int]()
    with pytest.raises(hedgerow.HandlerFailedError, match=r"lacks the field 'amount'.* field 'cents'.*version"):
        after_step(kind, stored, lambda bill: charged.append(bill.amount))
    options = {"version": 2, "migrate": lambda bill, _: {"amount": bill.pop("cents"), **bill}}
    after_step(kind, stored, lambda bill: charged.append(bill.amount), **options)
    assert charged == [500]


@pytest.mark.parametrize(
    ("stored", "fields"),
    [
        (
            {"lines": [{"sku": "tea", "count": 3, "currency": "EUR"}], "shipped": []},
            "'lines.0.quantity'.*'lines.0.count'",
        ),
        (
            {"lines": [{"sku": "tea", "quantity": 3}], "shipped": [], "currency": "USD"},
            "'lines.0.currency'.*'currency'",
        ),
    ],
)
def test_a_nested_rename_or_a_move_fails_the_step(stored: object, fields: str) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=fields):
        after_step(Order, stored, lambda _: None)


@FORMS
def test_adding_a_field_rolling_back_and_adding_another_needs_no_version(
    form: Any, caplog: pytest.LogCaptureFixture
) -> None:
    first, added, another = form(steps=0), form(steps=0, note="n"), form(steps=0, tags="t")
    stored = after_step(first, after_step(added, {"steps": 0}, count), count)
    with pytest.raises(hedgerow.HandlerFailedError, match="list the old name in dropped_fields"):
        after_step(another, stored, count)
    caplog.clear()
    stored = after_step(another, stored, count, dropped_fields=["note"])
    assert not caplog.messages
    assert after_step(first, stored, count) == {"steps": 4, "note": "n", "tags": "t"}


def test_an_omitted_optional_field_is_no_sign_of_a_rename() -> None:
    class Counts(TypedDict):
        note: NotRequired[str]

    class Model(pydantic.BaseModel):
        steps: int = 0
        cache: int = pydantic.Field(default=0, exclude=True)

    assert after_step(Counts, {"later": 1}, lambda counts: counts.update(note="")) == {"later": 1, "note": ""}
    assert after_step(Model, {"steps": 0, "later": 1}, count) == {"steps": 1, "later": 1}


@pytest.mark.parametrize("names", ["cents", [1], None])
def test_dropped_fields_must_be_a_list_of_names(names: Any) -> None:
    with pytest.raises(TypeError, match="dropped_fields is no list of names"):
        after_step(Order, {}, count, dropped_fields=names)


@FORMS
def test_an_unknown_field_of_an_argument_is_refused_unless_it_is_null_or_the_type_takes_it(form: Any) -> None:
    strict, lenient = Echo(form(cents=0)), Echo(hedgerow.ignore_unknown_fields(form(cents=0)))
    with pytest.raises(hedgerow.InvalidArgumentError, match=r"'currency' .* is unknown.*ignore_unknown_fields"):
        strict.call_with_json({"cents": 5, "currency": "JPY"})
    strict.call_with_json({"cents": 6, "currency": None})
    lenient.call_with_json({"cents": 7, "currency": "JPY"})
    assert [each.cents for each in strict.received + lenient.received] == [6, 7]


@pytest.mark.parametrize("extra", ["ignore", "allow"])
def test_a_model_with_its_own_extra_takes_unknown_fields(extra: Any) -> None:
    echo = Echo(pydantic.create_model("Event", __config__=pydantic.ConfigDict(extra=extra), cents=(int, 0)))
    echo.call_with_json({"cents": 5, "currency": "JPY"})
    assert len(echo.received) == 1


def nested(levels: int) -> Any:
    return json.loads("[" * levels + r'"\\", "[\"{"' + "]" * levels)


def test_a_value_has_at_most_100_levels() -> None:
    limit = "nested too deeply, the limit is 100 levels"
    assert Echo(Any).call(nested(100)) == nested(100)
    with pytest.raises(TypeError, match=limit):
        Echo(Any).call(nested(101))
    with pytest.raises(hedgerow.InvalidArgumentError, match=limit):
        Echo(Any).call_with_json(nested(101))
    with pytest.raises(hedgerow.OutcomeUnknownError, match=limit):
        Echo(Any).result_of_json(nested(101))
    assert after_step(dict, {"a": nested(99)}, lambda state: state.update(b=state["a"]))["b"] == nested(99)
    with pytest.raises(hedgerow.HandlerFailedError, match=f"new state .* {limit}"):
        after_step(dict, {"a": nested(99)}, lambda state: state.update(a=[state["a"]]))
    handlers = hedgerow.KeyState(dict, on_message=lambda *_: "")
    with pytest.raises(hedgerow.HandlerFailedError, match=f"stored state .* {limit}"):
        OfflineKey(handlers, state='{"a":' + "[" * 30_000 + "]" * 30_000 + "}").send("")


def test_a_state_that_an_older_release_has_stored_with_more_levels_opens_and_changes() -> None:
    stored = {"a": nested(150)}
    assert after_step(dict, stored, lambda _: None) == stored
    assert after_step(dict, stored, lambda state: state.update(b=1)) == {**stored, "b": 1}
    assert after_step(dataclass_of(steps=0), {**stored, "steps": 0}, count) == {**stored, "steps": 1}


def lines_in(run: Callable[[], object]) -> int:
    """Counts the lines that run. Unlike a time, their number does not depend on the machine's load."""
    lines, tracer = 0, sys.gettrace()

    def count_line(*_: object) -> Any:
        nonlocal lines
        lines += 1
        return count_line

    sys.settrace(count_line)
    try:
        run()
    finally:
        sys.settrace(tracer)
    return lines


@pytest.mark.parametrize("target", ["lines", "shipped"])
@pytest.mark.parametrize("name", ["id", "sku"])
def test_the_work_of_replacing_all_lines_grows_with_their_number(target: str, name: str) -> None:
    line = make_dataclass("Line", [(name, str)])
    lines: Any = list[line]  # type: ignore[valid-type]
    lists: list[Any] = [(each, lines, field(default_factory=list)) for each in ("lines", "shipped")]
    kind = make_dataclass("Order", lists)

    def work_for(size: int) -> int:
        def change(order: Any) -> None:
            del order.lines[:-1]
            getattr(order, target).extend(line(f"new{n}") for n in range(size))

        stored = {"lines": [{name: f"old{n}", "discount": 1} for n in range(size)], "shipped": []}
        return lines_in(lambda: after_step(kind, stored, change))

    assert work_for(400) < 4.5 * work_for(100)
