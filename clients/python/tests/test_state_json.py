"""The conversion between a state and its JSON. test/client-rules has the rules that all clients share."""

from __future__ import annotations

import json
import math
from collections import Counter
from collections.abc import Callable
from dataclasses import InitVar, dataclass, field, make_dataclass, replace
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum, IntEnum
from functools import cached_property
from typing import Annotated, Any, Literal, NewType, Optional
from uuid import UUID, uuid4

import pydantic
import pytest

import hedgerow
from hedgerow.testing import OfflineKey

UserId = NewType("UserId", int)


class Color(Enum):
    RED = "red"


class Level(IntEnum):
    LOW = 1


@dataclass(frozen=True, slots=True)
class Bid:
    amount: int
    note: str = ""


@dataclass
class Cell:
    row: int


@dataclass
class Tree:
    children: list[Tree] = field(default_factory=list)


@dataclass
class Auction:
    round: int = 0
    best: Bid | None = None
    bids: list[Bid] = field(default_factory=list)
    by_user: dict[str, Bid] = field(default_factory=dict)


class Line(pydantic.BaseModel):
    unit_price: float = pydantic.Field(default=1, alias="unitPrice")


class Order(pydantic.BaseModel):
    count: int = 0
    lines: list[Line] = []
    paid_at: datetime | None = None
    secret: pydantic.SecretStr | None = None
    extra: Any = None
    _cache: int = 0


def stored_after[State](kind: type[State], stored: object, change: Callable[[State], object]) -> str | None:
    """The key's value after one step."""

    def on_message(state: State, _: bytes, __: hedgerow.Step) -> None:
        change(state)

    text = stored if stored is None or isinstance(stored, str) else json.dumps(stored)
    key = OfflineKey(hedgerow.KeyState(kind, on_message=on_message), key="k/7", state=text)
    key.send("")
    return key._stored


def tree_after[State](kind: type[State], stored: object, change: Callable[[State], object]) -> Any:
    return json.loads(stored_after(kind, stored, change) or "null")


def box_of(annotation: object) -> type[Any]:
    return make_dataclass("Box", [("item", Optional[annotation], field(default=None))])  # noqa: UP045


def setting(name: str, value: object) -> Callable[[Any], None]:
    return lambda state: setattr(state, name, value)


def read(_: object) -> None:
    pass


@pytest.mark.parametrize(
    ("annotation", "value", "tree"),
    [
        (str, "é🙂\0", "é🙂\0"),
        (int, 2**70 + 1, 2**70 + 1),
        (float, 0.1, 0.1),
        (float, 2**70 + 1, 2**70 + 1),
        (int | float, 1.0, 1.0),
        (bool | int, True, True),
        (Annotated[UserId, "a note"], 7, 7),
        (Color, Color.RED, "red"),
        (Level | str, Level.LOW, 1),
        (Literal["a", Color.RED], Color.RED, "red"),
        (datetime, datetime(2030, 1, 2, tzinfo=UTC), "2030-01-02T00:00:00+00:00"),
        (date, date(2030, 1, 2), "2030-01-02"),
        (Decimal, Decimal("1.10"), "1.10"),
        (UUID, UUID(int=1), "00000000-0000-0000-0000-000000000001"),
        (bytes, b"\xff", "/w=="),
        (list[list[Bid | None]], [[None, Bid(1)]], [[None, {"amount": 1, "note": ""}]]),
        (tuple[int, Color], (1, Color.RED), [1, "red"]),
        (tuple[int, ...], (2, 1), [2, 1]),
        (set[int], {8, 1}, [1, 8]),
        (frozenset[Color], frozenset({Color.RED}), ["red"]),
        (dict[int, Color], {-1: Color.RED}, {"-1": "red"}),
        (dict[Level, int], {Level.LOW: 2}, {"1": 2}),
        (dict[Color, int], {Color.RED: 2}, {"red": 2}),
        (list[int] | dict[str, int], {"a": 1}, {"a": 1}),
        (dict, {"a": [1, {"b": None}]}, {"a": [1, {"b": None}]}),
        (Tree, Tree([Tree()]), {"children": [{"children": []}]}),
        (list[Cell], [Cell(row) for row in range(9)], [{"row": row} for row in range(9)]),
        (list[Bid], [Bid(1)] * 9, [{"amount": 1, "note": ""}] * 9),
        (dict[int, Cell], {row: Cell(row) for row in range(9)}, {str(row): {"row": row} for row in range(9)}),
        (Line, Line(unitPrice=2.5), {"unitPrice": 2.5}),
    ],
)
def test_a_value_returns_from_its_json(annotation: object, value: object, tree: object) -> None:
    box, seen = box_of(annotation), list[Any]()
    stored = stored_after(box, None, setting("item", value))
    assert json.loads(stored or "") == {"item": tree}
    assert stored_after(box, spaced := json.dumps({"item": tree}), seen.append) == spaced
    assert (seen[0].item, type(seen[0].item)) == (value, type(value))


@dataclass
class NeedsArgument:
    seed: InitVar[int]


@pytest.mark.parametrize(
    ("annotation", "problem"),
    [
        (complex, "'item' has the type complex, which has no JSON"),
        (list[box_of(Counter[str])], "'item.item' has the type .*Counter"),  # type: ignore[misc]
        (Callable[[], int], "'item' has the type .*Callable"),
        (dict[float, int], "'item' has keys of the type float"),
        (set[Bid], "'item' is a set whose items may be"),
        (Bid | Tree, "'item' is Bid or Tree, which JSON cannot tell apart"),
        (str | datetime, "'item' is str or datetime"),
        (Enum("Pairs", {"A": (1, 2)}), "'item' has a choice without JSON"),
        ("Missing", "'item' has the type Missing, which is unknown at run time"),
        (NeedsArgument, "'item' has the type NeedsArgument, whose constructor .*'seed'"),
    ],
)
def test_an_unsupported_type_is_refused_with_its_field(annotation: object, problem: str) -> None:
    with pytest.raises(TypeError, match=f"^Box cannot be a state, since the field {problem}"):
        hedgerow.KeyState(box_of(annotation), on_message=lambda *_: None)


@pytest.mark.parametrize(
    ("kind", "problem"),
    [
        (Bid, "the field 'amount' of Bid has no default"),
        (pydantic.create_model("Model", name=(str, ...)), "the field 'name' fails pydantic's check 'missing'"),
        (make_dataclass("Box", [("name", str, field(default=None))]), "the field 'name' is None, not str"),
        (Auction(), "state_type is an instance of Auction: pass the class"),
        (list, "state_type is list"),
    ],
)
def test_a_type_without_an_initial_state_is_refused(kind: type, problem: str) -> None:
    with pytest.raises(TypeError, match=problem):
        hedgerow.KeyState(kind, on_message=lambda *_: None)


def nested_lists(levels: int) -> object:
    items: list[object] = []
    for _ in range(levels):
        items = [items]
    return items


def cycle() -> object:
    items: list[object] = []
    items.append(items)
    return items


@pytest.mark.parametrize(
    ("annotation", "value", "problem"),
    [
        (int, 1.5, "'item' is float, not int"),
        (int, True, "'item' is bool, not int"),
        (list[float], [0, math.inf], "'item.1' is NaN or infinite"),
        (str, "\ud800", "'item' has a lone surrogate"),
        (list[Bid], [Bid(1), Bid("secret")], "'item.1.amount' is str, not int"),  # type: ignore[arg-type]
        (list[int], (1,), "'item' is tuple, not list"),
        (dict[str, int], Counter("a"), "'item' is Counter, not dict"),
        (date, datetime(2030, 1, 2), "'item' is datetime, not date"),
        (Literal[1], True, "'item' is bool, not Literal"),
        (Any, {"a": {1}}, "'item.a' is set"),
        (Any, [b"secret"], "'item.0' is bytes"),
        (Any, {1: 2}, "'item' has a key that is int, not str"),
        (list[Cell], [Cell(1)] * 9 + [Cell(True)], "'item.9.row' is bool, not int"),
        (list[Cell], [Cell(1)] * 9 + [make_dataclass("Other", ["row"])(1)], "'item.9' is Other, not Cell"),
        (Any, [{"a": 1}] * 9 + [{1: 1}], "'item.9' has a key that is int"),
        (Any, [{"a": 1}] * 9 + [{"a": (1,)}], "'item.9.a' is tuple"),
        (Any, cycle(), "it contains itself"),
        (Any, nested_lists(10_000), "the limit is 100 levels"),
    ],
)
def test_a_value_that_would_not_return_fails_the_step(annotation: object, value: object, problem: str) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=f"the new state of 'k/7' .*{problem}") as caught:
        stored_after(box_of(annotation), None, setting("item", value))
    assert "secret" not in str(caught.value)


@pytest.mark.parametrize(
    ("annotation", "text", "problem"),
    [
        (int, "1.5", "'item' is float, not int"),
        (int, "1e30", "'item' is float, not int"),
        (float, "NaN", "it is no JSON object"),
        (Color, '"secret"', "'item' is no value of Color"),
        (Decimal, '"secret"', "'item' is no value of Decimal"),
        (Literal["a"], '"secret"', "'item' is no value of Literal"),
        (list[Bid], '[{"note": "secret"}]', "'item.0.amount' is missing"),
        (list[Cell], json.dumps([{"row": 1}] * 9 + [{"row": "secret"}]), "'item.9.row' is str, not int"),
        (tuple[int, int], "[1]", "'item' has 1 items, not 2"),
        (dict[int, int], '{"secret": 1}', "'item' has a key that is no int"),
        (dict[int, int], '{"1": 1, "01": 2}', "'item' has a key that is not written as"),
        (Line, '{"unitPrice": "secret"}', "'item.unitPrice' fails pydantic's check 'float_parsing'"),
        (Any, "[" * 5000 + "]" * 5000, "the limit is 100 levels"),
    ],
    ids=lambda each: str(each)[:30],
)
def test_a_stored_value_of_another_type_fails_the_step(annotation: object, text: str, problem: str) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=f"the stored state of 'k/7' .*{problem}") as caught:
        stored_after(box_of(annotation), f'{{"item": {text}}}', read)
    assert "secret" not in str(caught.value)
    assert caught.value.__cause__ is not None
    assert caught.value.__cause__.__suppress_context__  # the log would have the parser's error


def test_a_change_that_python_calls_equal_is_stored() -> None:
    assert stored_after(dict, {"a": 1}, lambda state: state.update(a=True)) == '{"a":true}'
    assert stored_after(dict, {"a": 1, "b": 2}, lambda state: state.update(a=state.pop("a"))) == '{"b":2,"a":1}'


def test_a_change_deep_in_a_dict_is_stored() -> None:
    assert tree_after(dict, {"a": [{"b": []}]}, lambda state: state["a"][0]["b"].append(1)) == {"a": [{"b": [1]}]}


@pytest.mark.parametrize("unknown", [{}, {"later": 1}])
@pytest.mark.parametrize("annotation", [list[Cell], Any])
def test_a_change_in_a_long_list_is_stored(annotation: object, unknown: dict[str, int]) -> None:
    def change(box: Any) -> None:
        (box.item[0] if annotation is Any else vars(box.item[0]))["row"] = 2

    others = [{"row": 1, **unknown}] * 9
    assert tree_after(box_of(annotation), {"item": [{"row": 1}, *others]}, change) == {"item": [{"row": 2}, *others]}


@dataclass
class Account:
    id: UUID = field(default_factory=uuid4)
    balance: float = 0
    bids: list[Bid] = field(default_factory=list)
    visits: int = field(init=False, default=0)

    def __post_init__(self) -> None:
        self.bids.sort(key=lambda bid: bid.amount)
        if self.balance < 0:
            raise ValueError("overdrawn")


@pytest.mark.parametrize(
    ("kind", "stored"),
    [
        (Account, None),
        (Account, json.dumps({"id": str(UUID(int=1)), "balance": 1})),
        (box_of(float), '{"item":1}'),
        (box_of(datetime), '{"item":"2030-01-02T00:00:00Z"}'),
        (box_of(set[int]), '{"item":[2,1]}'),
        (box_of(Bid), '{"item":{"note":"","amount":1}}'),
        (Order, None),
        (Order, '{"lines":[{}]}'),
    ],
)
def test_a_step_that_only_reads_stores_nothing(kind: type, stored: str | None) -> None:
    assert stored_after(kind, stored, read) == stored


EMPTY_ROWS = [[0] * 2] * 2


@dataclass
class Grid:
    rows: list[list[int]] = field(default_factory=lambda: EMPTY_ROWS)


class GridModel(pydantic.BaseModel):
    rows: list[list[int]] = pydantic.Field(default_factory=lambda: EMPTY_ROWS)


@pytest.mark.parametrize("kind", [Grid, GridModel])
@pytest.mark.parametrize("stored", [None, {}])
def test_a_step_changes_only_its_own_copy_of_a_default(kind: type[Any], stored: object) -> None:
    assert tree_after(kind, stored, lambda grid: grid.rows[0].append(1))["rows"] == [[0, 0, 1], [0, 0]]
    assert EMPTY_ROWS == [[0, 0], [0, 0]]


def test_a_field_outside_the_constructor_is_restored() -> None:
    assert tree_after(Account, {"visits": 4}, setting("balance", 1))["visits"] == 4


def test_a_state_that_its_constructor_would_refuse_is_not_stored() -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=r"new state .* constructor of Account raise ValueError"):
        stored_after(Account, None, setting("balance", -1))


def test_an_attribute_that_is_no_field_fails_the_step_unless_it_is_a_cache() -> None:
    @dataclass
    class Local:
        next: Local | None = None
        count = 0

        @cached_property
        def total(self) -> int:
            return 1

    with pytest.raises(hedgerow.HandlerFailedError, match="'count' has no annotation in Local"):
        stored_after(Local, None, setting("count", 1))
    assert stored_after(Local, None, lambda state: setattr(state, "_seen", state.total)) is None


def test_unknown_fields_outlast_the_replacement_of_their_object_but_not_its_removal() -> None:
    def change(auction: Auction) -> None:
        auction.best = auction.best and replace(auction.best, amount=2)
        auction.by_user = {"a": Bid(3)}

    bid = {"amount": 1, "note": "", "later": 1}
    tree = tree_after(Auction, {"best": bid, "by_user": {"a": bid, "b": bid}}, change)
    assert (tree["best"], tree["by_user"]) == ({**bid, "amount": 2}, {"a": {**bid, "amount": 3}})


BIDS = [{"amount": amount, "note": "", "later": later} for amount, later in ((5, "a"), (5, "b"), (1, "c"))]


@pytest.mark.parametrize(
    ("change", "kept"),
    [
        (lambda bids: bids.insert(0, bids.pop()), ["c", "a", "b"]),
        (lambda bids: bids.insert(2, Bid(9)), ["a", "b", None, "c"]),
        (lambda bids: bids.pop(0), ["b", "c"]),
        (lambda bids: bids.sort(key=lambda bid: bid.amount), ["c", "a", "b"]),
    ],
)
def test_an_item_of_a_list_keeps_its_unknown_fields_in_any_position(
    change: Callable[[list[Bid]], object], kept: list[str | None]
) -> None:
    tree = tree_after(Auction, {"bids": BIDS}, lambda auction: change(auction.bids))
    assert [bid.get("later") for bid in tree["bids"]] == kept


@pytest.mark.parametrize(
    ("change", "kept"),
    [
        (lambda bids: bids[1:], ["b"]),
        (lambda bids: bids[:1], ["a"]),
        (lambda bids: [Bid(5), *bids], [None, "a", "b"]),
        (lambda _: [Bid(5)] * 3, ["a", "b", None]),
    ],
)
def test_an_item_never_gets_the_unknown_fields_of_its_removed_twin(
    change: Callable[[list[Bid]], list[Bid]], kept: list[str | None]
) -> None:
    tree = tree_after(Auction, {"bids": BIDS[:2]}, lambda auction: setattr(auction, "bids", change(auction.bids)))
    assert [bid.get("later") for bid in tree["bids"]] == kept


@pytest.mark.parametrize("bids", [[Bid(6), Bid(5)], [Bid(5)]])
def test_a_step_fails_if_nothing_shows_which_twin_has_stayed(bids: list[Bid]) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=r"'bids.0.later' would be lost"):
        tree_after(Auction, {"bids": BIDS[:2]}, setting("bids", bids))


class Wallet(pydantic.BaseModel):
    visits: int = 0
    balance: int = 0

    @pydantic.model_validator(mode="before")
    @classmethod
    def read_old_name(cls, fields: dict[str, int]) -> dict[str, int]:
        return fields | {"balance": fields["credit"]} if "credit" in fields else fields


def test_an_old_name_that_the_type_reads_is_removed_if_it_would_undo_the_step() -> None:
    stored = {"visits": 0, "credit": 10, "later": 1}
    assert tree_after(Wallet, stored, setting("visits", 1)) == {**stored, "visits": 1, "balance": 10}
    assert tree_after(Wallet, stored, setting("balance", 3)) == {"visits": 0, "balance": 3, "later": 1}


def test_a_type_that_differs_at_each_load_keeps_unknown_fields() -> None:
    @dataclass
    class Stamped:
        count: int = 0
        stamp: str = ""

        def __post_init__(self) -> None:
            self.stamp = uuid4().hex

    assert tree_after(Stamped, {"count": 0, "stamp": "", "later": 1}, setting("count", 1))["later"] == 1


def test_a_large_integer_in_a_float_of_a_model_is_kept_until_a_step_changes_it() -> None:
    stored = {"lines": [{"unitPrice": 2**53 + 1}]}
    assert tree_after(Order, stored, setting("count", 1))["lines"] == stored["lines"]
    assert tree_after(Line, stored["lines"][0], setting("unit_price", 0.5)) == {"unitPrice": 0.5}


def test_a_model_keeps_unknown_fields_and_uses_its_aliases() -> None:
    def change(order: Order) -> None:
        order.lines.append(Line(unitPrice=3))
        order.paid_at, order._cache = datetime(2030, 1, 2, tzinfo=UTC), 1

    tree = tree_after(
        Order, {**Order().model_dump(mode="json"), "later": 2**70 + 1, "lines": [{"unitPrice": 2, "later": 1}]}, change
    )
    assert tree["lines"] == [{"unitPrice": 2, "later": 1}, {"unitPrice": 3}]
    assert (tree["later"], tree["paid_at"]) == (2**70 + 1, "2030-01-02T00:00:00Z")


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("count", "many", "'count' fails pydantic's check 'int_parsing'"),
        ("lines", [Line(unitPrice=math.nan)], "'lines.0.unitPrice' fails"),
        ("secret", pydantic.SecretStr("a"), "'secret' would be read back as another value"),
        ("extra", {"a": [{1}]}, "'extra.a.0' would be read back"),
        ("extra", object(), "'extra' has a value that pydantic cannot write"),
    ],
)
def test_a_model_that_would_not_return_fails_the_step(name: str, value: object, problem: str) -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=f"the new state of 'k/7' .*{problem}"):
        stored_after(Order, None, setting(name, value))


def test_the_error_of_a_secret_names_its_own_fix() -> None:
    with pytest.raises(
        hedgerow.HandlerFailedError, match=r"as stars\): declare it as str or bytes, or give it a field_"
    ):
        stored_after(Order, None, setting("secret", pydantic.SecretStr("a")))
