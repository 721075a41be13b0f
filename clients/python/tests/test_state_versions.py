"""Versions of states, and the times of steps, without a node."""

import json
from collections.abc import Callable
from dataclasses import dataclass, make_dataclass
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from nodes import raises

import hedgerow
from hedgerow.testing import OfflineKey

VERSION = "__hedgerow_version"
NOON = datetime(2030, 1, 2, 12, tzinfo=UTC)


@dataclass
class Till:
    takings: int = 0


def rename(state: dict[str, Any], version: int) -> dict[str, Any]:
    state["takings"] = state.pop("revenue") + version
    return state


def add(till: Till, data: bytes, step: hedgerow.Step) -> str:
    till.takings += int(data)
    step.set_alarm(1)
    return str(till.takings)


def till(stored: object, migrate: Any = rename) -> OfflineKey[Till, Any]:
    handlers = hedgerow.KeyState(Till, on_message=add, on_alarm=lambda *_: None, version=3, migrate=migrate)
    return OfflineKey(handlers, key="k", state=None if stored is None else json.dumps(stored))


@pytest.mark.parametrize(
    ("field", "version"), [(2, 2), (2.0, 2), *((each, 1) for each in (1, 0, 2.5, "2", True, None))]
)
def test_migrate_gets_the_stored_version_and_only_a_change_is_stored(
    field: object, version: int, caplog: pytest.LogCaptureFixture
) -> None:
    key = till(stored := {"revenue": 10, "later": 1, VERSION: field})
    assert (int(key.send("0")), key.state, key._stored) == (10 + version, Till(10 + version), json.dumps(stored))
    key.send("5")
    assert json.loads(key._stored or "") == {VERSION: 3, "takings": 15 + version, "later": 1}
    assert int(key.send("0")) == 15 + version
    assert ["has the field 'later', which its type lacks" in message for message in caplog.messages] == [True]


def test_the_initial_state_is_not_migrated_and_has_the_version_when_an_alarm_stores_it() -> None:
    (key := till(None)).send("0")
    assert json.loads(key._stored or "") == {VERSION: 3, "takings": 0}


def test_a_newer_state_fails_with_both_versions() -> None:
    with raises("no_handler", 'state of "k" has version 4, but its owner\'s handler has version 3: roll out'):
        till({VERSION: 4}).send("1")
    with raises("no_handler", "version 2, but its owner's handler has version 1"):
        OfflineKey(hedgerow.KeyState(Till, on_message=add), state=json.dumps({VERSION: 2})).send("1")


def test_the_error_of_a_newer_state_gives_a_way_back_that_works() -> None:
    def undo(state: dict[str, Any], version: int) -> dict[str, Any]:
        return {"takings": state["income"]} if version == 2 else state

    stored = json.dumps({VERSION: 2, "income": 5})
    with raises("no_handler", "or to go back, the old code as version 3 with a migrate that undoes the change"):
        OfflineKey(hedgerow.KeyState(Till, on_message=add), state=stored).send("1")
    handlers = hedgerow.KeyState(Till, on_message=add, on_alarm=lambda *_: None, version=3, migrate=undo)
    assert OfflineKey(handlers, state=stored).send("1") == b"6"


def refuse(*_: object) -> None:
    raise hedgerow.Rejected("no")


@pytest.mark.parametrize(
    ("migrate", "problem"),
    [
        (rename, "migrate has raised KeyError: 'revenue'"),
        (refuse, "migrate has raised Rejected"),
        (lambda *_: None, "the result of migrate is NoneType, not dict"),
        (lambda *_: {"at": NOON}, "the field 'at' of the result of migrate is datetime"),
        (lambda *_: {VERSION: 3}, "reserved for the state's version"),
    ],
)
def test_a_failed_migration_stores_nothing(migrate: object, problem: str) -> None:
    with raises("handler_failed", f"cannot be migrated from version 1, since .*{problem}"):
        (key := till({}, migrate)).send("1")
    assert (key._stored, key.alarm_in) == ("{}", None)


def test_the_version_field_is_hidden_from_a_step_refused_from_it_and_counted_in_the_size() -> None:
    def update(state: dict[str, Any], data: bytes, _: hedgerow.Step) -> str:
        state.update(json.loads(data))
        return ",".join(state)

    key = OfflineKey(hedgerow.KeyState(dict, on_message=update, version=2, migrate=rename))
    assert key.send('{"a": 1}') == key.send("{}") == b"a"
    with raises("handler_failed", "reserved for the state's version"):
        key.send(json.dumps({VERSION: 2}))
    with raises("handler_failed", "has 65559 bytes"):
        key.send(json.dumps({"a": "x" * (65536 - len('{"a":""}'))}))
    with pytest.raises(TypeError, match="reserved for the state's version"):
        hedgerow.KeyState(make_dataclass("Own", [(VERSION, int, 1)]), on_message=lambda *_: None)


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"version": 2}, "version 2 needs migrate"),
        ({"migrate": rename}, "migrate has no effect at version 1"),
        ({"version": 0}, "pass 1 to 999999999"),
        ({"version": 10**9, "migrate": rename}, "pass 1 to 999999999"),
        ({"version": "2", "migrate": rename}, "version is str"),
    ],
)
def test_wrong_options_of_versions_are_refused(options: dict[str, Any], problem: str) -> None:
    with pytest.raises((TypeError, ValueError), match=problem):
        hedgerow.KeyState(Till, on_message=add, **options)


def key_calling(call: Callable[[hedgerow.Step], object], time: datetime | None = NOON) -> OfflineKey[Till, Any]:
    def on_message(_: Till, __: bytes, step: hedgerow.Step) -> None:
        call(step)

    return OfflineKey(hedgerow.KeyState(Till, on_message=on_message, on_alarm=lambda _, step: call(step)), time=time)


@pytest.mark.parametrize(
    ("time", "delay"),
    [
        (NOON + timedelta(seconds=5, microseconds=1), 5.001),
        (NOON.astimezone(ZoneInfo("Asia/Tokyo")) + timedelta(hours=1), 3600),
        (datetime.min.replace(tzinfo=UTC), 0),
    ],
)
def test_an_alarm_at_a_time_is_rounded_up_and_advances_the_key(time: datetime, delay: float) -> None:
    times = list[datetime]()

    def call(step: hedgerow.Step) -> None:
        times.append(step.time)
        step.set_alarm_at(time)

    (key := key_calling(call)).send("")
    assert (key.alarm_in, key.alarm_time) == (delay, due := NOON + timedelta(seconds=delay))
    key.ring_alarm()
    assert (times, key.time) == ([NOON, due], due)


@pytest.mark.parametrize(
    ("time", "problem"),
    [(NOON.replace(tzinfo=None), "naive"), (NOON.replace(year=2081), "at most 50 years"), (60, "time is int")],
)
def test_a_wrong_time_of_an_alarm_fails_the_step(time: Any, problem: str) -> None:
    with raises("handler_failed", problem):
        key_calling(lambda step: step.set_alarm_at(time)).send("")


def test_a_key_without_a_set_time_shows_its_alarm_by_the_real_clock_and_fires_none_by_itself() -> None:
    steps = list[hedgerow.Step]()

    def call(step: hedgerow.Step) -> None:
        steps.append(step)
        step.set_alarm(86_400)

    (key := key_calling(call, None)).send("")
    key.ring_alarm()
    key.time += timedelta(days=9)
    key.send("")
    assert (len(steps), steps[1].time - steps[0].time) == (3, timedelta(days=1))
    assert timedelta(hours=23) < (steps[2].alarm_time or NOON) - datetime.now(UTC) <= timedelta(days=1)
