"""The calls of typed actors, without a node."""

import asyncio
import json
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import MagicMock
from zoneinfo import ZoneInfo

import pytest
from nodes import raises
from shop import Hold, Sale, Show, Till

import hedgerow
from hedgerow._actors.declaration import declaration_of
from hedgerow.testing import OfflineActor, OfflineKey

NOON = datetime(2030, 1, 2, 12, tzinfo=UTC)


def test_a_due_alarm_fires_before_a_call_and_ringing_advances_the_time() -> None:
    show = OfflineActor(Show, "7", time=NOON)
    assert (show.key, show.state(), show.stored, show.alarm_time) == ("shows/7", Show(), None, None)
    assert show.call(Show.reserve, "A4", 60) == Hold("ann", NOON + timedelta(minutes=1))
    show.advance(59.999)
    with raises("rejected", "taken"):
        show.call(Show.reserve, "A4")
    show.advance(timedelta(milliseconds=1))
    hold = show.call(Show.reserve, "A4", guest="bob")
    assert (show.state(), show.alarm_time) == (Show({"A4": hold}, NOON + timedelta(minutes=1)), hold.until)
    show.ring_alarm()
    assert (show.state(), show.time, show.alarm_time) == (Show({}, hold.until), hold.until, None)


def test_async_methods_run_with_and_without_a_loop_and_migrate_a_stored_json() -> None:
    till = OfflineActor(Till, state='{"revenue": 500}')
    assert till.call(Till.add, Sale(amount=1)) == 501
    assert json.loads(till.stored or "")["__hedgerow_version"] == 2
    till.ring_alarm()

    async def main() -> None:
        assert await till.call_async(Till.add, Sale(amount=2)) == 2
        till.advance(3600)
        assert await till.call_async(Till.add, Sale(amount=3)) == 3
        await till.ring_alarm_async()
        with pytest.raises(RuntimeError, match="await call_async"):
            till.call(Till.add, Sale(amount=1))

    asyncio.run(main())
    assert till.state().takings == 0


def test_a_reader_gets_one_warning_of_a_stored_field_that_its_type_lacks(caplog: pytest.LogCaptureFixture) -> None:
    show = OfflineActor(Show, state='{"releasedAt": "2030-01-02T12:00:00Z"}')
    assert show.state() == show.state() == Show()
    assert ["has the field 'releasedAt', which its type lacks" in each for each in caplog.messages] == [True]


def test_a_mock_stands_for_the_other_actors() -> None:
    node = MagicMock()
    node.actor.return_value = OfflineActor(Till, state=Till(takings=1))
    assert OfflineActor(Show, node=node).call(Show.pay, "A4") == 6


@hedgerow.actor("faulty/")
@dataclass
class Faulty:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step, as_text: bool = False) -> float:
        self.count += 1
        step.set_alarm(0)
        return "secret" if as_text else self.count  # type: ignore[return-value]

    def on_alarm(self, step: hedgerow.Step) -> None:
        raise OSError("the disk is full")


def test_a_wrong_result_stores_nothing_and_a_failed_alarm_lets_the_call_pass(caplog: pytest.LogCaptureFixture) -> None:
    faulty = OfflineActor(Faulty)
    with raises("handler_failed", "stored nothing, since the result of Faulty.add is str, not float"):
        faulty.call(Faulty.add, as_text=True)
    assert (faulty.stored, faulty.alarm_time) == (None, None)
    assert [faulty.call(Faulty.add), faulty.call(Faulty.add)] == [1, 2]
    assert caplog.messages == ["the due alarm of 'faulty/offline' has failed: OSError: the disk is full"]


@pytest.mark.parametrize(
    ("args", "kwargs", "sent"),
    [
        (["A4"], {}, ["A4"]),
        ([], {"seconds": 1.5, "seat": "A4"}, ["A4", 1.5]),
        (["A4"], {"guest": "bob"}, ["A4", 3600, "bob"]),
    ],
)
def test_a_message_has_the_arguments_in_order_up_to_the_last_given_one(args: Any, kwargs: Any, sent: object) -> None:
    message = declaration_of(Show).method_of(Show.reserve).encode_call(args, kwargs)
    assert json.loads(message) == {"method": "reserve", "args": sent}


@pytest.mark.parametrize(
    ("method", "args", "problem"),
    [
        (Show.reserve, [], "the call of Show.reserve is wrong .*'seat'"),
        (Show.reserve, ["A4", 1, "bob"], "too many positional arguments"),
        (Show.reserve, [4], "the argument 'seat' of Show.reserve is int, not str"),
        (Show.reserve, ["A4", float("nan")], "'seconds' of Show.reserve is NaN"),
        (Show.undeclared, [], "Show.undeclared is no method of the actor Show"),
        (Show.on_alarm, [], "Show.on_alarm is no method"),
        (Till.add, [], "Till.add is no method of the actor Show"),
        ("reserve", [], "the string 'reserve' is no method"),
    ],
)
def test_a_wrong_call_is_not_sent(method: Any, args: list[object], problem: str) -> None:
    with pytest.raises(TypeError, match=problem):
        OfflineActor(Show).call(method, *args)


def raw_show() -> OfflineKey[Show, Any]:
    return OfflineKey(declaration_of(Show).key_state)


@pytest.mark.parametrize(
    ("message", "problem"),
    [
        *((json.dumps({"method": name}), "unknown_method") for name in ("on_alarm", "__init__", "undeclared", "put")),
        *((each, "invalid_call: the message is no call") for each in (b"", b"\xff", "[]", "{}")),
        ("[" * 9999, "invalid_call: an argument is nested too deeply"),
        ('{"method":"reserve","args":{"seat":"A4"}}', "invalid_call: the message is no call"),
        ('{"method":"reserve"}', r"invalid_call: reserve\(seat, seconds, guest\) takes 1 to 3 arguments, .* has 0"),
        ('{"method":"cancel","args":[1]}', "invalid_call: .* takes 0 arguments, but the call has 1"),
        ('{"method":"reserve","args":["A4",true]}', "invalid_call: the argument 'seconds' .* is bool, not float"),
        ('{"method":"Put","args":[{"a":{}}]}', "invalid_call: the field 'a.guest' of the argument 'holds' .* missing"),
    ],
    ids=lambda each: str(each)[:40],
)
def test_the_owner_refuses_a_wrong_message_with_a_reserved_code(message: str | bytes, problem: str) -> None:
    with raises("rejected", f"^hedgerow.{problem}"):
        (key := raw_show()).send(message)
    assert key.state is None


@pytest.mark.parametrize("time", ["2030-01-02T12:00:00.000Z", "2030-01-02T13:00:00.000000001+01:00"])
def test_the_owner_reads_the_times_of_other_languages_and_ignores_further_fields(time: str) -> None:
    (key := raw_show()).send(json.dumps({"method": "Put", "args": [{"a": {"guest": "", "until": time}}], "id": 1}))
    assert key.state == Show({"a": Hold("", NOON)})
    assert key.send('{"method":"cancel"}') == b"null"


def test_an_argument_that_would_lose_its_zone_is_refused() -> None:
    holds = {"a": Hold("ann", NOON.astimezone(ZoneInfo("Europe/Berlin")))}
    with pytest.raises(TypeError, match=r"'a.until' of the argument 'holds' .* lose its time zone"):
        OfflineActor(Show).call(Show.put, holds)


def test_in_an_event_loop_time_passes_and_a_retry_with_an_id_fires_no_due_alarm() -> None:
    till = OfflineActor(Till, time=NOON)

    async def main() -> None:
        assert await till.with_id("1").call_async(Till.add, Sale(amount=2)) == 2
        till.advance(3600)
        assert await till.with_id("1").call_async(Till.add, Sale(amount=2)) == 2
        assert till.state().takings == 2
        await till.pass_time_async(60)
        with pytest.raises(RuntimeError, match="await pass_time_async"):
            till.pass_time(60)
        with pytest.raises(ValueError, match="delay is -1"):
            await till.pass_time_async(-1)

    asyncio.run(main())
    assert (till.state().takings, till.time) == (0, NOON + timedelta(seconds=3660))


@pytest.mark.parametrize("microsecond", [0, 1_000, 123_456])
def test_an_alarm_at_a_time_fires_when_exactly_that_time_has_passed(microsecond: int) -> None:
    start = NOON.replace(microsecond=microsecond)
    show = OfflineActor(Show, time=start)
    hold = show.call(Show.reserve, "A4", 60)
    assert show.alarm_time == hold.until == start + timedelta(minutes=1)
    show.pass_time(59.999)
    assert show.state().holds
    show.pass_time(0.001)
    assert (show.state().holds, show.time) == ({}, hold.until)
