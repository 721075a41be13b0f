"""The declaration of activities, and their rules in an offline actor."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, assert_type

import pydantic
import pytest
from desks import AsyncDesk, Desk, attempts
from nodes import raises

import hedgerow
from hedgerow.testing import OfflineActor, OfflineCluster


@dataclass
class Parcel:
    grams: int


@hedgerow.actor("shipments/")
@dataclass
class Shipment:
    label: str = ""
    is_printer_broken: bool = False

    @hedgerow.method
    def send(self, step: hedgerow.Step, grams: Any, then: str = "") -> str:
        id = step.start(Shipment.book, Parcel(grams))
        if then == "delete":
            step.delete()
        if then == "reject":
            raise hedgerow.Rejected("closed")
        return id

    @hedgerow.method
    def set_broken(self, step: hedgerow.Step, is_broken: bool) -> None:
        self.is_printer_broken = is_broken

    @hedgerow.activity
    @staticmethod
    def book(activity: hedgerow.Activity, parcel: Parcel) -> timedelta:
        attempts[activity.key].append(activity)
        return timedelta(days=parcel.grams)

    @book.done
    def booked(self, step: hedgerow.Step, delay: timedelta, activity: hedgerow.EndedActivity[Parcel]) -> None:
        if self.is_printer_broken:
            raise hedgerow.Rejected("no_paper")
        self.label = f"{activity.input.grams} g in {delay.days} days"
        step.start(Shipment.notify)

    @hedgerow.activity
    @staticmethod
    def notify(activity: hedgerow.Activity) -> None: ...


@pytest.fixture(params=[Desk, AsyncDesk])
def desk(request: pytest.FixtureRequest) -> Any:
    actor: Any = OfflineActor(request.param, request.node.name)
    actor.kind = request.param
    actor.start = lambda script, name="work", count=1: actor.call(request.param.start, name, script, count)[0]
    return actor


def test_an_activity_waits_for_the_test_and_has_typed_values() -> None:
    shipment = OfflineActor(Shipment)
    id = shipment.call(Shipment.send, 2)
    shipment.pass_time(60)
    assert shipment.find_state() == Shipment()  # an unchanged new state is stored
    assert [(each.id, each.name, each.input, each.phase) for each in shipment.activities] == [
        (id, "book", Parcel(2), "waiting")
    ]
    shipment.run_activity(Shipment.book)
    assert (shipment.state().label, [each.name for each in shipment.activities]) == ("2 g in 2 days", ["notify"])
    shipment.finish_activity(Shipment.notify)
    with raises("not_found", "has no activity"):
        shipment.run_activity()


def test_a_step_that_fails_or_deletes_starts_nothing() -> None:
    shipment = OfflineActor(Shipment)
    with raises("rejected"):
        shipment.call(Shipment.send, 1, "reject")
    with raises("handler_failed", "the field 'grams' of the input of Shipment.book is str, not int"):
        shipment.call(Shipment.send, "heavy")
    assert shipment.activities == []
    shipment.call(Shipment.send, 1)
    shipment.call(Shipment.send, 1, "delete")
    assert (shipment.activities, shipment.stored) == ([], None)


def test_a_result_is_not_computed_again_after_an_error_of_done() -> None:
    shipment = OfflineActor(Shipment, "broken", state=Shipment(is_printer_broken=True))
    shipment.call(Shipment.send, 3)
    with raises("handler_failed", "no_paper"):
        shipment.run_activity()
    assert shipment.activities[0].phase == "ending"
    shipment.call(Shipment.set_broken, False)
    shipment.run_activity()
    assert (shipment.state().label, len(attempts[shipment.key])) == ("3 g in 3 days", 1)


def test_failures_are_retried_until_failed_runs(desk: Any) -> None:
    desk.start("fail")
    with raises("handler_failed", "the provider is down"):
        desk.run_activity()
    assert [(each.phase, each.attempts) for each in desk.activities] == [("retrying", 1)]
    with raises("handler_failed"):
        desk.run_activity()
    desk.fail_activity(desk.start("unused"), hedgerow.Rejected("declined", "no"))
    assert desk.state().ends == ["exhausted '' True 2: OSError: the provider is down", "rejected 'declined' True 1: no"]
    desk.fail_activity(id := desk.start("unused", "alone"), OSError())
    assert [each.phase for each in desk.activities] == ["failed"]
    desk.call(desk.kind.cancel, id)
    assert desk.activities == []


def test_after_a_cancellation_the_test_decides_the_race(desk: Any) -> None:
    _, lost, won = ids = [desk.start(script) for script in "abc"]
    desk.begin_activity(lost)
    desk.begin_activity(won)
    for id in [*ids, "", "unknown"]:
        desk.call(desk.kind.cancel, id)
    desk.fail_activity(lost, OSError("aborted"))
    desk.finish_activity(won, "paid")
    expected = ["canceled '' False 0: ", "canceled '' True 1: OSError: aborted", f"{won} work(c) = paid"]
    assert (desk.state().ends, attempts[desk.key]) == (expected, [])


def test_passing_time_runs_activities_with_their_pauses(desk: Any) -> None:
    id = desk.start("fail once")
    desk.pass_time(0.009, run_activities=True)
    assert desk.state().ends == []
    desk.pass_time(0.001, run_activities=True)
    assert desk.state().ends == [f"{id} work(fail once) = FAIL ONCE"]


def test_an_offline_cluster_runs_the_activities_of_its_actors() -> None:
    cluster = OfflineCluster([Shipment])
    (shipment := cluster.actor(Shipment, "7")).call(Shipment.send, 1)
    cluster.pass_time(1)
    assert len(shipment.activities) == 1
    cluster.pass_time(0, run_activities=True)
    assert (shipment.state().label, shipment.activities) == ("1 g in 1 days", [])


def test_a_step_beyond_a_limit_fails_and_names_it(desk: Any) -> None:
    for script, count, limit in [("x" * 65_535, 1, "65536"), ("x" * 65_534, 33, "2097152"), ("", 1_001, "1000")]:
        with raises("handler_failed", limit):
            desk.start(script, count=count)
    desk.start("", count=1_000)
    with raises("handler_failed", "at most 1000 unfinished activities"):
        desk.start("")
    assert len(desk.activities) == 1_000


def test_a_model_inherits_an_activity_and_overrides_its_done() -> None:
    class Base(pydantic.BaseModel):
        seen: str = ""

        @hedgerow.method
        def go(self, step: hedgerow.Step) -> None:
            step.start(Base.fetch)

        @hedgerow.activity
        @staticmethod
        def fetch(activity: hedgerow.Activity) -> str:
            return "page"

        @fetch.done
        def fetched(self, step: hedgerow.Step, page: str, /) -> None: ...

    @hedgerow.actor("models/")
    class Model(Base):
        def fetched(self, step: hedgerow.Step, page: str, /) -> None:
            self.seen = page

    model = OfflineActor(Model)
    model.call(Model.go)
    model.run_activity()
    assert model.state().seen == "page"


RUN = "@hedgerow.activity\n@staticmethod\ndef run"


@pytest.mark.parametrize(
    ("body", "problem"),
    [
        ("@hedgerow.activity\ndef run(self, activity): ...", "gets no state: put @staticmethod below"),
        (f"{RUN}(self, activity: hedgerow.Activity, text: str): ...", "Bad.run has other parameters"),
        (f"{RUN}(text: str): ...", "Bad.run has other parameters"),
        (f"{RUN}(activity, text): ...", "the input of Bad.run has no annotation"),
        (f"{RUN}(activity) -> complex: ...", "the result of Bad.run"),
        ("@hedgerow.activity\n@staticmethod\nasync def run(activity): ...", "Bad.run is an async function"),
        (f"{RUN}(activity): ...\n@run.done\nasync def ran(self, step, result): ...", "Bad.ran is an async function"),
        (f"{RUN}(activity): ...\n@run.done\ndef ran(self, result): ...", "Bad.ran has other parameters"),
        (f"{RUN}(activity): ...\n@run.done\ndef run(self, step, result): ...", "would replace its activity"),
        (f"{RUN}(activity): ...\n@run.done\ndef a(s, t, r): ...\n@run.done\ndef b(s, t, r): ...", "a second method"),
        ("@Shipment.book.done\ndef booked(self, step, result): ...", "'book', which the class lacks"),
        ("hedgerow.activity(timeout=86_401)", "timeout is 86401 seconds"),
        ("hedgerow.activity(max_concurrent=0)", "max_concurrent is 0"),
    ],
)
def test_a_wrong_declaration_is_refused(body: str, problem: str) -> None:
    lines = ["@hedgerow.method", "def ping(self, step): ...", *body.splitlines()]
    source = '@hedgerow.actor("bad/")\n@dataclass\nclass Bad:\n' + "".join(f"    {line}\n" for line in lines)
    with pytest.raises((TypeError, ValueError), match=problem):
        exec(source, dict(globals()))


def checked_only_by_mypy(step: hedgerow.Step) -> None:
    """`mypy --strict` reports an ignore comment that it does not need."""
    assert_type(Shipment.book, hedgerow.ActivityFunction[Parcel, timedelta])
    step.start(Shipment.book, "heavy")  # type: ignore[misc]
    step.start(Shipment.book)  # type: ignore[arg-type]
    step.start(Shipment.send)  # type: ignore[call-overload]

    class Wrong:
        @hedgerow.activity
        @staticmethod
        async def count(activity: hedgerow.Activity[asyncio.Event], pages: dict[str, Any]) -> int:
            return len(pages)

        @count.done  # type: ignore[arg-type]
        async def counted(self, step: hedgerow.Step[asyncio.Event], count: str) -> None: ...

        @count.done
        async def counted_well(self, step: hedgerow.Step[asyncio.Event], count: int) -> None: ...
