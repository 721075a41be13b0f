"""A method gets what its caller passed, and the caller what the method returned, or there is an error or a warning."""

import json
from dataclasses import dataclass, field, make_dataclass
from datetime import datetime, time, timedelta
from typing import Any, Literal, NotRequired
from zoneinfo import ZoneInfo

import pydantic
import pytest
from echo import Echo
from nodes import raises
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

import hedgerow


@dataclass
class Item:
    sku: str
    gift_wrap: bool = False


class ItemModel(pydantic.BaseModel, frozen=True):
    sku: str
    gift_wrap: bool = False


class ItemDict(TypedDict):
    sku: str
    gift_wrap: NotRequired[bool]


def in_dataclass(annotation: object) -> Any:
    return make_dataclass("Order", [("items", annotation)])


def in_model(annotation: Any) -> Any:
    return pydantic.create_model("Order", items=(annotation, ...))


ORDERS = pytest.mark.parametrize(
    "order",
    [
        *(outer(list[item]) for outer in (in_dataclass, in_model) for item in (Item, ItemModel, ItemDict)),  # type: ignore[valid-type]
        in_model(set[ItemModel]),
        in_model(pydantic.RootModel[tuple[ItemModel | None, ...]]),
    ],
)


def order_with(**fields: object) -> object:
    return {"items": [{"sku": "a"}, fields]}


@ORDERS
@pytest.mark.parametrize("name", ["giftWrap", "GiftWrap", "gift-wrap", "GIFT_WRAP"])
def test_an_argument_with_a_misspelled_field_is_refused(order: object, name: str) -> None:
    problem = f"the field 'items.1.gift_wrap' of the argument 'value' of Echo.echo is missing, and '{name}' is unknown"
    with raises("invalid_argument", f"{problem}: spell both alike"):
        (owner := Echo(order)).call_with_json(order_with(sku="b", **{name: True}))
    assert owner.received == []


@ORDERS
def test_an_untagged_field_of_go_gets_an_error_with_its_tag(order: object) -> None:
    problem = "'items.1.sku' .* is missing, and 'Sku' is unknown: spell both alike, in Go with the tag json:\"sku\""
    with raises("invalid_argument", problem):
        Echo(order).call_with_json(order_with(Sku="b"))
    with raises("outcome_unknown", problem):
        Echo(order).result_of_json(order_with(Sku="b"))


@ORDERS
@pytest.mark.parametrize("name", ["color", "SKU"])
def test_another_unknown_field_of_an_argument_is_refused(order: object, name: str) -> None:
    with pytest.raises(hedgerow.InvalidArgumentError, match=f"'items.1.{name}' .* is unknown") as refusal:
        Echo(order).call_with_json(order_with(sku="b", **{name: "secret"}))
    assert "secret" not in str(refusal.value)


@ORDERS
def test_each_unknown_field_of_a_result_gets_one_warning(order: object, caplog: pytest.LogCaptureFixture) -> None:
    sender = Echo(order)
    for _ in range(2):
        sender.result_of_json(order_with(sku="b", giftWrap=True, color="red"))
    misspelled, unknown = caplog.messages
    assert misspelled.startswith("in the result of Echo.echo, the field 'items.1.gift_wrap' is missing, and 'giftWrap'")
    assert unknown.startswith("in the result of Echo.echo, the field 'items.1.color' is dropped")


def test_many_items_share_a_warning_and_classes_do_not(caplog: pytest.LogCaptureFixture) -> None:
    items = {str(number): {"sku": "a", "note": 1} for number in range(200)}
    Echo(in_dataclass(dict[str, Item])).result_of_json({"items": items, "note": 1})
    assert [each.split("'")[1] for each in caplog.messages] == ["note", "items.0.note"]


@pytest.mark.parametrize("outer", [in_dataclass, in_model])
@pytest.mark.parametrize("items", [[1], [1, 2, 3]])
def test_a_tuple_of_another_length_is_refused(outer: Any, items: list[int]) -> None:
    with raises("invalid_argument", "the field 'items"):
        Echo(outer(tuple[float, float])).call_with_json({"items": items})


def test_an_error_inside_a_models_union_names_the_field_of_the_tagged_member() -> None:
    class Card(pydantic.BaseModel):
        kind: Literal["card"]
        number: str

    class Cash(pydantic.BaseModel):
        kind: Literal["cash"]
        due_cents: int

    with raises("invalid_argument", "'items.due_cents' .* is missing, and 'dueCents' is unknown"):
        Echo(in_model(Card | Cash)).call_with_json({"items": {"kind": "cash", "dueCents": 1}})


class Camel(pydantic.BaseModel, alias_generator=to_camel, populate_by_name=True):
    gift_wrap: bool = False
    item: Item | None = None


class Choices(pydantic.BaseModel):
    gift_wrap: bool = pydantic.Field(
        False, validation_alias=pydantic.AliasChoices("gift_wrap", "GiftWrap", pydantic.AliasPath("gift", "wrap"))
    )


class Renaming(pydantic.BaseModel):
    gift_wrap: bool = False

    @pydantic.model_validator(mode="before")
    @classmethod
    def read_camel_case(cls, fields: dict[str, bool]) -> dict[str, bool]:
        return {"gift_wrap": fields["giftWrap"]} if "giftWrap" in fields else fields


@pytest.mark.parametrize(
    ("kind", "tree"),
    [
        (Camel, {"giftWrap": True, "item": {"sku": "a", "giftWrap": True}}),
        (Camel, {"gift_wrap": True}),
        (Choices, {"GiftWrap": True}),
        (Choices, {"gift": {"wrap": True}}),
        (Renaming, {"giftWrap": True}),
    ],
)
def test_a_name_that_a_model_reads_is_not_unknown(kind: type, tree: object, caplog: pytest.LogCaptureFixture) -> None:
    (owner := Echo(kind)).call_with_json(tree)
    assert (owner.received[0].gift_wrap, caplog.messages) == (True, [])


def test_the_own_name_of_a_field_with_an_alias_is_refused() -> None:
    kind = pydantic.create_model("Aliased", gift_wrap=(bool, pydantic.Field(False, alias="giftWrap")))
    with raises("invalid_argument", "'giftWrap' .* is missing, and 'gift_wrap' is unknown"):
        Echo(kind).call_with_json({"gift_wrap": True})


def test_a_model_that_keeps_extra_fields_warns_only_of_a_misspelled_one(caplog: pytest.LogCaptureFixture) -> None:
    class Open(pydantic.BaseModel, extra="allow"):
        gift_wrap: bool = False

    assert Echo(Open).call_with_json({"giftWrap": True, "note": 1}) == {"gift_wrap": False, "giftWrap": True, "note": 1}
    assert ["'giftWrap' is unknown" in each for each in caplog.messages] == [True]


def test_arguments_under_another_name_do_not_leave_the_defaults_in_silence(caplog: pytest.LogCaptureFixture) -> None:
    with raises("invalid_argument", "'args' of the call of Echo.echo is missing, and 'Args' is unknown: send JSON"):
        Echo(int).send('{"method":"echo","Args":[1]}')
    assert Echo(int).send('{"method":"echo","args":[1],"kwargs":{"times":2}}') == b"1"
    assert ["in the call of Echo.echo, the field 'kwargs' is dropped" in each for each in caplog.messages] == [True]


@pytest.mark.parametrize(
    "span",
    [
        make_dataclass("Span", [("start", datetime), ("ends", list[datetime])]),
        pydantic.create_model("Span", start=(datetime, ...), ends=(list[datetime], ...)),
    ],
)
def test_each_time_that_loses_nanoseconds_gets_one_warning(span: type, caplog: pytest.LogCaptureFixture) -> None:
    owner = Echo(span)
    for fraction in "5", "000001000", "000000001", "000000002":
        text = f"2030-01-02T12:00:00.{fraction}Z"
        owner.call_with_json({"start": text, "ends": [text, text]})
        assert len(caplog.messages) == (2 if fraction.startswith("000000") else 0)
    assert "the field 'start' loses its nanoseconds" in caplog.messages[0]
    assert "the field 'ends.0' loses its nanoseconds" in caplog.messages[1]


def test_a_time_of_day_that_would_lose_its_zone_in_a_model_is_refused() -> None:
    with pytest.raises(TypeError, match=r"'items' .* is a time of day that would lose its time zone"):
        Echo(kind := in_model(time)).call(kind(items=time(9, tzinfo=ZoneInfo("Europe/Berlin"))))


def test_a_duration_of_go_is_not_read_as_seconds_in_silence(caplog: pytest.LogCaptureFixture) -> None:
    with raises("invalid_argument", "'items' .* is a number, not timedelta: write it as a text"):
        Echo(in_dataclass(timedelta)).call_with_json({"items": 5_000_000_000})
    Echo(in_model(timedelta)).call_with_json({"items": 5_000_000_000})
    assert ["'items' is a number, which pydantic reads as seconds" in each for each in caplog.messages] == [True]


def test_an_integer_that_a_model_rounds_gets_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    Echo(in_model(list[float])).call_with_json({"items": [1, 2**53 + 1]})
    assert ["'items.1' is rounded to a float" in each for each in caplog.messages] == [True]


def test_an_integer_that_would_arrive_as_another_float_gets_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    assert Echo(float).call(10**400) == 10**400
    Echo(float).call(123456789012345670000)
    assert ["is read back as another value" in each for each in caplog.messages] == [True]


class Address(pydantic.BaseModel, frozen=True):
    city: str = ""
    zip_code: str | None = pydantic.Field(default=None, alias="zip")


class Patch(pydantic.BaseModel):
    name: str | None = None
    email: str | None = None
    quantity: int = 1
    home: Address = Address(city="Oslo")
    others: dict[int, list[Address]] = {}
    visited: frozenset[Address] = frozenset()


@dataclass
class Batch:
    patches: list[Patch] = field(default_factory=list)


def unset_of(patch: Patch) -> object:
    visited = {each: each.model_fields_set for each in patch.visited}
    return patch.model_dump(exclude_unset=True, exclude={"visited"}), patch.home.model_fields_set, visited


@pytest.mark.parametrize(
    "patch",
    [
        Patch(name="Bea"),
        Patch(name="Bea", email=None),
        Patch(home=Address(zip=None), others={7: [Address(), Address(city="Rome")]}),
        Patch(visited=frozenset([Address(city="a"), Address(zip="1"), Address(city="b", zip=None)])),
    ],
)
def test_unset_fields_arrive_unset_in_arguments_and_results(patch: Patch) -> None:
    result = (owner := Echo(Batch)).call(Batch([Patch(), patch]))
    for batch in owner.received[0], result:
        assert (batch.patches[1], unset_of(batch.patches[1])) == (patch, unset_of(patch))
        assert batch.patches[0].model_fields_set == set()


def test_the_values_of_unset_fields_travel_and_only_a_sender_that_asks_gets_their_list() -> None:
    call = json.loads(Echo(Address).method.encode_call([Address(city="Oslo")], {}))
    assert call == {"method": "echo", "args": [{"city": "Oslo", "zip": None}], "unset": [[[0], ["zip"]]]}
    assert Echo(Address).send(json.dumps(call)) == b'{"city":"Oslo","zip":null}\n[[[],["zip"]]]'
    assert Echo(Address).call_with_json({"city": "Oslo"}) == {"city": "Oslo", "zip": None}
    assert "unset" not in Echo(Item).method.encode_call([Item("a")], {})


def test_an_owner_with_another_default_or_a_dataclass_gets_the_senders_value() -> None:
    sender = Echo(kind := pydantic.create_model("Line", quantity=(int, 1)))
    for other in pydantic.create_model("Line", quantity=(int, 0)), make_dataclass("Line", [("quantity", int, 0)]):
        sender.call(kind(), owner := Echo(other))
        assert owner.received[0].quantity == 1


@pytest.mark.parametrize("unset", [None, {}, [[]], [[[[0]], []]], [[[0], "zip"]]])
def test_a_malformed_list_of_unset_fields_is_refused(unset: object) -> None:
    with raises("invalid_argument", 'has a wrong "unset"'):
        Echo(Address).send(json.dumps({"method": "echo", "args": [{}], "unset": unset}))


@pytest.mark.parametrize("limit", [None, 8])
def test_the_error_of_a_secret_names_its_fix_which_works(limit: int | None) -> None:
    class Login(pydantic.BaseModel):
        token: pydantic.SecretStr = pydantic.Field(max_length=limit)

    class Revealing(Login):
        @pydantic.field_serializer("token")
        def reveal(self, token: pydantic.SecretStr) -> str:
            return token.get_secret_value()

    with pytest.raises(TypeError, match=r"'token' of .*: declare it as str or bytes, or give it a field_serializer"):
        Echo(Login).call(Login(token=pydantic.SecretStr("abc")))
    assert Echo(Revealing).call(Revealing(token=pydantic.SecretStr("abc"))).token.get_secret_value() == "abc"
    with pytest.raises(TypeError, match="SecretStr, which has no JSON: declare it as str"):
        Echo(pydantic.SecretStr)
