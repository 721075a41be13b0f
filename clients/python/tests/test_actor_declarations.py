"""What the declaration of an actor accepts and refuses, at run time and in mypy."""

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
from shop import OldTill, Show, Till

import hedgerow
from hedgerow.testing import OfflineActor

HEAD = """
from dataclasses import dataclass
from typing import Annotated
import pydantic
from hedgerow import Step, actor, method

@actor("a/")
@dataclass
class A:
    count: int = 0
"""
FUTURE = "from __future__ import annotations"


def declare(source: str, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setitem(sys.modules, "declared", module := ModuleType("declared"))
    exec(source, vars(module))
    return module.A


@pytest.mark.parametrize("future", ["", FUTURE])
@pytest.mark.parametrize(
    ("body", "problem"),
    [
        ("def f(self, step, x: complex): ...", "the parameter 'x' of A.f has the type complex, which has no JSON"),
        ("def f(self, step) -> list[complex]: ...", "the result of A.f has the type complex"),
        ("def f(self, step, x): ...", "the parameter 'x' of A.f has no annotation"),
        ("def f(self, step, x: str = None): ...", "the default of the parameter 'x' of A.f is None, not str"),
        ("def f(self, step, *x: int): ...", "the parameter 'x' of A.f takes any number"),
        ("def f(self, step, x: Annotated[int, pydantic.Field(gt=0)]): ...", "'x' of A.f has a constraint"),
        ("def f(self, x: int): ...", "A.f does not take the step"),
        ("def f(self): ...", "A.f does not take the step"),
        ("def f(self, step): yield", "A.f is a generator function"),
        ("def on_alarm(self, step): ...", "on_alarm is only for the alarm"),
        ("def f(self, step): ...\n    def on_alarm(self): ...", "A.on_alarm has other parameters"),
        ("def f(self, step): ...\n    async def on_alarm(self, step): ...", "on_alarm is an async function, and f is"),
        ("def f(self, step): ...\n    @method(name='f')\n    def g(self, step): ...", "A.f and A.g both have the name"),
        ("def f(self, step): ...\n    f = staticmethod(f)", "A.f is a staticmethod"),
        ("def f(self, step): ...\n    del f", "A has no method to call"),
        ("def f(self, step): ...\n    x: complex = 0j", "the field 'x' has the type complex"),
    ],
)
def test_a_wrong_declaration_fails_at_once(
    future: str, body: str, problem: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(TypeError, match=problem):
        declare(f"{future}{HEAD}    @method\n    {body}", monkeypatch)


def test_a_name_that_is_never_defined_fails_at_the_first_use(monkeypatch: pytest.MonkeyPatch) -> None:
    kind = declare(f"{HEAD}    @method\n    def f(self, step: 'Unknown', x: list['Later']): ...", monkeypatch)
    with pytest.raises(TypeError, match=r"the parameter 'x' of A\.f has the type Later, which is unknown at run time"):
        hedgerow.attach("http://127.0.0.1:1", actors=[kind])
    vars(sys.modules["declared"])["Later"] = int
    assert OfflineActor(kind).call(kind.f, [1]) is None


@dataclass
class Counter:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step, amount: int = 1, *, times: int) -> int:
        self.count += amount * times
        return self.count


@hedgerow.actor("doubles/")
@dataclass(slots=True)
class Double(Counter):
    @hedgerow.method
    def add(self, step: hedgerow.Step, amount: int = 1, *, times: int) -> int:
        return Counter.add(self, step, 2 * amount, times=times)


def test_a_method_of_a_base_class_reaches_its_override() -> None:
    double = OfflineActor(Double)
    assert [double.call(Double.add, times=1), double.call(Counter.add, 2, times=3)] == [2, 14]


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"actors": Show}, "actors is type: pass a list of classes"),
        ({"actors": [Counter]}, "Counter is no actor"),
        ({"actors": [Show()]}, "an instance of Show is no actor"),
        ({"actors": [Till]}, "the actor Till has async functions"),
        ({"actors": [OldTill, OldTill]}, "'tills/' and 'tills/' of actors overlap"),
        (
            {"actors": [Show], "key_states": {"shows/a": hedgerow.KeyState(dict, on_message=lambda *_: None)}},
            "'shows/' and 'shows/a' of actors and key_states overlap",
        ),
    ],
)
def test_attach_refuses_wrong_actors(options: dict[str, Any], problem: str) -> None:
    with pytest.raises((TypeError, ValueError), match=problem):
        hedgerow.attach("http://127.0.0.1:1", **options)


def test_a_missing_prefix_or_dataclass_is_named() -> None:
    with pytest.raises(TypeError, match="needs a prefix"):
        hedgerow.actor(Counter)  # type: ignore[arg-type]
    for bases in (), (Counter,):
        with pytest.raises(TypeError, match=r"put @dataclass below @hedgerow\.actor"):
            hedgerow.actor("a/")(type("A", bases, {"__annotations__": {"more": int}, "more": 0}))


CALLS = """
from typing import Any, assert_type
import hedgerow
from hedgerow.testing import OfflineActor
from shop import Hold, Sale, Show, Till
from subscriptions import AsyncTrial, Subscription

class Loose(Till):
    @hedgerow.method
    async def note(self, step: hedgerow.Step[Any], fields: dict[str, Any]) -> list[Any] | None:
        return None

async def use(cluster: hedgerow.Cluster, other: hedgerow.AsyncCluster, step: hedgerow.Step) -> None:
    show, till = cluster.actor(Show, "7"), other.actor(Till, "1")
    assert_type(show.call(Show.reserve, "A4", guest="bob"), Hold)
    assert_type(show.call(Show.put, holds={}), Show)
    assert_type(cluster.actor(Till, "1").call(Till.add, Sale(amount=1)), int)
    assert_type(await other.actor(Show, "7").call(Show.reserve, "A4"), Hold)
    assert_type(await till.call(Till.add, Sale(amount=1)), int)
    assert_type(await Till().add(step, Sale(amount=1)), int)
    assert_type((show.state(), next(show.watch())), tuple[Show, Show])
    assert_type((await till.state(), await anext(till.watch())), tuple[Till, Till])
    assert_type(cluster.actor(Loose, "1").call(Loose.note, {}), list[Any] | None)
    assert_type(cluster.actor(Loose, "1").call(Till.add, Sale(amount=1)), int)
    show.call(Show.reserve, 4)  # arg-type
    show.call(Show.reserve)  # call-arg
    show.call(Show.reserve, "A4", host="bob")  # call-arg
    show.call(Show.put, {"a": 1})  # dict-item
    show.call(Show.reserve, "A4").price  # attr-defined
    show.call(Show.missing)  # attr-defined
    show.call(Show.undeclared)  # arg-type
    show.call(Show.on_alarm)  # arg-type
    show.call(Till.add, Sale(amount=1))  # arg-type
    await till.call(Till.add, 1)  # arg-type
    OfflineActor(Show).call(Show.reserve, 4)  # arg-type
    step.node.actor(Show, "7").call(Show.reserve, 4)  # arg-type
    Show().reserve(step, 4)  # arg-type

async def bill(cluster: hedgerow.Cluster, other: hedgerow.AsyncCluster, step: hedgerow.Step) -> None:
    assert_type(cluster.actor(Show, "7").with_id("a").call(Show.reserve, "A4"), Hold)
    assert_type(await other.actor(Show, "7").with_id("a", 60).find_state(), Show | None)
    assert_type([(id, show) for id, show in cluster.list_actors(Show)], list[tuple[str, Show]])
    assert_type([each.state async for each in other.list_actors(Show)], list[Show])
    assert_type(await AsyncTrial().end(step), None)
    step.set_alarm(1, AsyncTrial.end)
    step.cancel_alarm("retired")
    step.alarm_time_of("retired")
    step.set_alarm(1, Subscription.chrage)  # attr-defined
    step.set_alarm(1, "charge")  # arg-type
    step.set_alarm(1, Subscription.start)  # arg-type
    step.set_alarm_at(step.time, Subscription.on_alarm)  # arg-type
    step.cancel_alarm(Subscription.start)  # arg-type
    cluster.actor(Subscription, "7").call(Subscription.charge)  # arg-type
    OfflineActor(Subscription).ring_alarm(AsyncTrial.end)  # arg-type
    hedgerow.alarm(Show.undeclared, attempts=1)  # call-overload
"""


def test_mypy_finds_wrong_arguments_results_and_methods(tmp_path: Path) -> None:
    (program := tmp_path / "calls.py").write_text(CALLS)
    command = [sys.executable, "-m", "mypy", "--strict", str(program), "tests/shop.py", "tests/subscriptions.py"]
    output = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True).stdout
    errors = [line for line in output.splitlines() if ": error: " in line]
    found = {(int(line.split(":")[1]), line.rpartition("[")[2][:-1]) for line in errors}
    lines = enumerate(CALLS.splitlines(), 1)
    assert found == {(number, line.split("# ")[1]) for number, line in lines if "# " in line}, output
