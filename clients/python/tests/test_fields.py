"""The check of the actors' fields. Real steps confirm its verdict on each change."""

import json
import subprocess
import sys
from dataclasses import dataclass, field, make_dataclass
from datetime import date, datetime
from decimal import Decimal
from enum import Enum, Flag
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple, NotRequired, TypedDict

import pydantic
import pytest

import hedgerow
from hedgerow._fields.check import check_fields
from hedgerow._fields.fields_file import FieldsError
from hedgerow.testing import OfflineActor

REQUIRED: Any = object()


@hedgerow.method
def touch(self: Any, step: hedgerow.Step) -> None:
    self.steps += 1


def record(**fields: Any) -> Any:
    """A dataclass. Each field is a type and a default."""
    given = [(n, t, field() if d is REQUIRED else field(default=d)) for n, (t, d) in fields.items()]
    return make_dataclass("Line", given, kw_only=True)


def model(extra: Any = "ignore", **fields: Any) -> Any:
    return pydantic.create_model("Line", __config__=pydantic.ConfigDict(extra=extra), **fields)


def actor(items: Any, version: int = 1, dropped: tuple[str, ...] = (), **fields: Any) -> Any:
    """An actor with a list of `items`, and further fields."""
    given: list[Any] = [("steps", int, 0), ("items", list[items], field(default_factory=list))]
    given += [(name, *each) for name, each in fields.items()]
    kind = make_dataclass("Order", given, namespace={"touch": touch})
    migrate = None if version == 1 else lambda state, _: state
    return hedgerow.actor("orders/", version=version, migrate=migrate, dropped_fields=dropped)(kind)


def step(kind: Any, stored: str | None) -> str | None:
    offline = OfflineActor(kind, state=stored)
    offline.call(touch)
    return offline.stored


def record_each(path: Path, *releases: Any) -> None:
    for kind in releases:
        check_fields([kind], path, may_write=True)
        assert "has the actors' fields" in check_fields([kind], path, may_write=False)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "hedgerow-fields.json"


@dataclass
class Tree:
    children: list[Tree]
    label: int = 0


@dataclass
class TextTree:
    children: list[TextTree]
    label: str = ""


class Branch(pydantic.BaseModel):
    branches: list[Branch] = []
    anything: pydantic.JsonValue = None


class Price(TypedDict):
    cents: NotRequired[int]


class Total(TypedDict):
    cents: int


class Point(NamedTuple):
    x: int
    y: int


class Color(Enum):
    RED = "red"
    BLUE = "blue"


class Rights(Flag):
    READ = 1
    WRITE = 2


CENTS, AMOUNT = record(cents=(int, 0)), record(amount=(int, 0))
CARD, BANK = record(kind=(Literal["card"], "card"), fee=(int, 0)), record(kind=(Literal["bank"], "bank"))
CASH, TEXT_CARD = record(kind=(Literal["cash"], "cash")), record(kind=(Literal["card"], "card"), fee=(str, ""))
OLD_NAME = pydantic.Field(0, validation_alias=pydantic.AliasChoices("amount", "cents"))


def short(length: int) -> Any:
    return model(text=(Annotated[str, pydantic.Field(max_length=length)], ""))


@pytest.mark.parametrize(
    ("old", "item", "new", "problem"),
    [
        (int, 1, float, None),
        (int, 1, int | None, None),
        (date, "2027-01-08", datetime, None),
        (Decimal, "1.5", str, None),
        (Color, "red", Literal["red", "blue", "green"], None),
        (Color, "red", str, None),
        (Literal[1, 3], 3, Rights | None, None),
        (Point, [1, 2], list[float], None),
        (set[int], [1], tuple[int, ...], None),
        (dict[int, int], {"1": 1}, dict[str, Any], None),
        (CENTS, {"cents": 1}, dict[str, int], None),
        (CENTS, {"cents": 1}, record(cents=(int, REQUIRED), note=(str, "")), None),
        (CENTS, {"cents": 1}, model(cents=(Decimal, Decimal(0))), None),
        (CENTS, {"cents": 1}, model(amount=(int, OLD_NAME)), None),
        (CENTS, {"cents": 1}, model("allow"), None),
        (CARD, {"kind": "card", "fee": 1}, BANK | CARD, None),
        (Total, {"cents": 1}, Price, None),
        (Tree, {"children": [{"children": []}]}, Tree | None, None),
        (Branch, {"branches": [{}]}, Branch | None, None),
        (short(3), {"text": "abc"}, short(4), None),
        (int, 1, str, r"'items' was list\[int\], and is now list\[str\]: .* raise version to 2"),
        (float, 1.5, int, "'items' was"),
        (int | None, None, int, "'items' was"),
        (str, "soon", datetime, "'items' was"),
        (int, 1, Decimal, "'items' was"),
        (Any, "a", int, "'items' was"),
        (Literal[1], 1, Literal[True], "'items' was"),
        (Color, "blue", Literal["red"], "'items' was"),
        (Point, [1, 2], tuple[int, int, int], "'items' was"),
        (dict[str, int], {"a": 1}, dict[int, int], "'items' was"),
        (CENTS, {"cents": 1}, AMOUNT, r"'items\[\].cents' is gone, and 'items\[\].amount' is new: for a rename raise"),
        (model(cents=(int, 0)), {"cents": 1}, model(amount=(int, 0)), r"'items\[\].cents' is gone"),
        (model(cents=(int, 0)), {"cents": 1}, model(cents=(int, pydantic.Field(0, alias="c"))), "cents' is gone"),
        (CENTS, {"cents": 1}, model("forbid"), 'remove extra="forbid"'),
        (CENTS, {"cents": 1}, record(cents=(int, 0), id=(str, REQUIRED)), r"'items\[\].id' has no default"),
        (CENTS, {"cents": 1}, model(cents=(int, 0), id=(str, ...)), r"'items\[\].id' has no default"),
        (Price, {}, Total, r"'items\[\].cents' has no default"),
        (CARD | BANK, {"kind": "bank"}, CARD | CASH, "'items' was"),
        (CARD | BANK, {"kind": "card", "fee": 1}, BANK | TEXT_CARD, r"'items\[\].fee' was int, and is now str"),
        (record(fee=(int, 0)), {"fee": 1}, CARD | BANK, "'items' was"),
        (Tree, {"children": [], "label": 1}, TextTree, r"'items\[\].label' was int"),
        (model(a=(CENTS, ...)), {"a": {"cents": 1}}, model(a=(AMOUNT, ...)), r"'items\[\].a.cents' is gone"),
        (model(a=(Price, ...)), {"a": {}}, model(a=(Total, ...)), r"'items\[\].a.cents' has no default"),
        (short(3), {"text": "abc"}, short(2), "is now str with max_length=2"),
    ],
)
def test_the_check_fails_if_and_only_if_a_step_fails(
    path: Path, old: Any, item: object, new: Any, problem: str | None
) -> None:
    stored = step(actor(old), json.dumps({"steps": 0, "items": [item]}))
    record_each(path, actor(old))
    if problem is None:
        step(actor(new), stored)
        record_each(path, actor(new))
        return
    with pytest.raises(hedgerow.HandlerFailedError):
        step(actor(new), stored)
    before = path.read_bytes()
    for may_write in False, True:
        with pytest.raises(FieldsError, match=problem):
            check_fields([actor(new)], path, may_write=may_write)
    assert path.read_bytes() == before
    record_each(path, actor(new, version=2))
    with pytest.raises(FieldsError, match="give the old code version 3"):
        record_each(path, actor(old))


def test_a_removed_field_must_stay_in_dropped_fields(path: Path) -> None:
    record_each(path, first := actor(int, note=(str, "")))
    with pytest.raises(
        FieldsError, match=r"Order \(orders/\): the field 'note' is gone: list 'note' in dropped_fields"
    ):
        record_each(path, actor(int))
    record_each(path, actor(int, dropped=("note",)), actor(int, dropped=("note",), price=(int, 0)))
    for later, problem in (
        (actor(int, price=(int, 0)), "is gone"),
        (actor(int, price=(int, 0), note=(int, 0)), "was str"),
    ):
        with pytest.raises(hedgerow.HandlerFailedError):
            step(later, step(first, None))
        with pytest.raises(FieldsError, match=f"'note' {problem}"):
            record_each(path, later)
    record_each(path, actor(int, price=(int, 0), note=(str, "")))


def test_a_drop_and_an_addition_need_separate_rollouts(path: Path) -> None:
    record_each(path, old := actor(int, note=(str, "")))
    new = actor(int, dropped=("note",), price=(int, 0))
    with pytest.raises(hedgerow.HandlerFailedError):
        step(old, step(new, None))
    with pytest.raises(FieldsError, match=r"'note' is dropped, and 'price' is new.*later rollout"):
        record_each(path, new)


def test_an_added_field_keeps_its_default_in_later_releases(path: Path) -> None:
    record_each(path, actor(CENTS), actor(record(cents=(int, 0), id=(str, ""))))
    with pytest.raises(FieldsError, match="id' has no default"):
        record_each(path, actor(record(cents=(int, 0), id=(str, REQUIRED))))


def test_a_stale_file_fails_the_check_and_a_retired_prefix_stays(path: Path) -> None:
    with pytest.raises(FieldsError, match="does not exist: run this command without --check"):
        check_fields([actor(int)], path, may_write=False)
    record_each(path, actor(int))
    with pytest.raises(FieldsError, match="lacks today's fields of orders/"):
        check_fields([actor(float)], path, may_write=False)
    check_fields([], path, may_write=True)
    with pytest.raises(FieldsError, match="'items' was"):
        record_each(path, actor(str))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
def test_the_file_may_be_saved_as_on_windows(path: Path, encoding: str) -> None:
    record_each(path, kind := actor(Literal["é"]))
    path.write_text(path.read_text(), encoding, newline="\r\n")
    before = path.read_bytes()
    record_each(path, kind)
    assert path.read_bytes() == before
    with pytest.raises(FieldsError, match="'items' was"):
        record_each(path, actor(int))


@pytest.mark.parametrize(
    ("text", "damage"),
    [
        ('"version"', '<<<<<<< HEAD\n"version"'),
        ('"version": 1', '"version": 1, "version": 2'),
        ('"version": 1', '"version": "1"'),
        ('{"class": "Line"}', '{"class": "Lost"}'),
        ('"cents": "int"', '"cents": {"list": 1}'),
        ('"cents": "int"', '"cents": "list"'),
        ('"may_lack": []', '"may_lack": [[]]'),
        ('"version": 1', '"version": ' + "[" * 200_000),
        ("\n}\n", ""),
    ],
    ids=lambda text: text[:20],
)
def test_a_damaged_file_is_named_and_not_replaced(path: Path, text: str, damage: str) -> None:
    record_each(path, actor(CENTS))
    path.write_text(damaged := path.read_text().replace(text, damage))
    with pytest.raises(FieldsError, match=r"hedgerow-fields.json is damaged \(.+\): restore it"):
        record_each(path, actor(CENTS))
    assert path.read_text() == damaged


SHOWS = """
import dataclasses, hedgerow
@hedgerow.actor("shows/")
@dataclasses.dataclass
class Show:
    revenue: int = 0
    @hedgerow.method
    def sell(self, step: hedgerow.Step) -> None: ...
"""


def test_the_command_records_and_checks_a_module(tmp_path: Path) -> None:
    def run(*words: str) -> tuple[int, str]:
        command = [sys.executable, "-B", "-m", "hedgerow.fields", *words]
        ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        return ended.returncode, ended.stdout + ended.stderr

    (tmp_path / "shows.py").write_text(SHOWS)
    assert run("shows") == (0, "Recorded the actors' fields in hedgerow-fields.json. Commit that file.\n")
    (tmp_path / "shows.py").write_text(SHOWS.replace("revenue", "takings"))
    status, output = run("shows", "--check")
    assert (status, "'revenue' is gone, and 'takings' is new" in output, "Traceback" in output) == (1, True, False)
    assert run("shows.py", "--check") == (
        1,
        "Error: there is no module 'shows.py': name it as in an import, such as shop.actors\n",
    )
