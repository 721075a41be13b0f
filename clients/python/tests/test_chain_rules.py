"""How many calls of a chain run, and what each sees: "Chains" in src/actors/DESIGN.md."""

import asyncio
import sys
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from opentelemetry import trace

import hedgerow
from hedgerow._attach.chain import Chain
from hedgerow._attach.result_sender import ChainedOutcome, ChainOutcome, Reply, _result_of, _without_reply
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._handler_reply import bytes_of_reply
from hedgerow._runtime.program_failure import ProgramFailure
from hedgerow._runtime.signal import Signal
from hedgerow._states.step_runner import StepRequest, StepRunner

TIME = datetime(2030, 1, 1, tzinfo=UTC)
clock = [0.0]


@hedgerow.alarm
def named(state: dict[str, int], step: hedgerow.Step) -> None:
    pass


def handle(state: dict[str, int], data: bytes, step: hedgerow.Step[Any]) -> object:
    match data:
        case b"add":
            state["count"] = state.get("count", 0) + 1
        case b"set":
            step.set_alarm(5)
            step.set_alarm_at(TIME + timedelta(seconds=7), named)
        case b"cancel":
            step.cancel_alarm()
            step.cancel_alarm(named)
        case b"due":
            step.set_alarm(0)
        case b"past":
            step.set_alarm_at(TIME, named)
        case b"delete":
            step.delete()
        case b"slow":
            clock[0] += 0.011
        case b"large":
            return bytes(128 * 1024)
        case b"lose":
            step.lost.abort(hedgerow.HedgerowError("canceled", "the sender no longer waits"))
        case b"exit":
            sys.exit()
        case b"alarms":
            return str([at and (at - step.time).seconds for at in (step.alarm_time, step.alarm_time_of(named))])
        case b"own":
            return f"{step.attempt} {trace.get_current_span().get_span_context().trace_id}"
    return None


async def handle_async(state: dict[str, int], data: bytes, step: hedgerow.Step[Any]) -> object:
    if data == b"raise canceled":
        raise asyncio.CancelledError
    if data == b"cancel task" and (task := asyncio.current_task()):
        task.cancel()
    await asyncio.sleep(0)
    return handle(state, data, step)


@pytest.fixture(autouse=True)
def fake_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    clock[0] = 0
    monkeypatch.setattr("hedgerow._attach.chain.now", lambda: clock[0])


def run(first: str, *followers: str | pb.ChainedCall, pure: bool = True, is_async: bool = False) -> list[Any]:
    """Returns the outcomes of the calls that have run."""
    on_message: Any = handle_async if is_async else handle
    alarms: Any = [] if is_async else [named]
    on_alarm: Any = None if is_async else lambda *_: None
    runner = StepRunner(hedgerow.KeyState(dict[str, int], on_message=on_message, on_alarm=on_alarm, alarms=alarms))
    calls = [
        pb.ChainedCall(data=each.encode(), timeout_ms=1000) if isinstance(each, str) else each for each in followers
    ]
    delivery, lost = pb.Delivery(data=first.encode(), followers=calls, traceparent=traceparent_of(1)), Signal()
    chain = Chain(
        delivery,
        StepRequest("key", None, delivery.data, 1, None, lost, object, TIME),
        runner.run_async if is_async else runner.run,
        lambda returned, change: Reply(bytes_of_reply(returned), change),
        is_pure=pure,
        lost=lost,
        arrived_at=0,
    )
    return [each.outcome for each in (asyncio.run(chain.run_async()) if is_async else chain.run()).steps]


def traceparent_of(number: int) -> str:
    return f"00-{number:032x}-{1:016x}-01"


@pytest.mark.parametrize("last", ["add", "set", "cancel", "delete"])
def test_a_chain_that_is_not_pure_ends_with_its_first_change(last: str) -> None:
    assert len(run("read", last, "read", pure=False)) == 2


@pytest.mark.parametrize("last", ["due", "past", "delete", "lose"])
def test_a_pure_chain_ends_with_a_due_alarm_a_deletion_and_its_signal(last: str) -> None:
    assert len(run("add", "set", last, "read")) == 3


@pytest.mark.parametrize("message", ["slow", "large"])
def test_a_chain_ends_after_20_ms_and_after_256_kib(message: str) -> None:
    assert len(run(message, message, message)) == 2


def test_a_follower_whose_timeout_has_passed_does_not_begin() -> None:
    assert len(run("slow", pb.ChainedCall(timeout_ms=12), pb.ChainedCall(timeout_ms=10), "read")) == 2


def test_each_call_sees_the_alarms_that_the_previous_ones_have_left() -> None:
    outcomes = run("set", "alarms", "cancel", "alarms")
    assert [outcomes[1].data, outcomes[3].data] == [b"[5, 7]", b"[None, None]"]


@pytest.mark.parametrize("is_async", [False, True])
def test_each_call_has_its_own_attempt_and_trace(is_async: bool) -> None:
    traced = pb.ChainedCall(data=b"own", attempt=3, timeout_ms=1000, traceparent=traceparent_of(2))
    assert [each.data for each in run("own", traced, "own", is_async=is_async)] == [b"1 1", b"3 2", b"0 0"]


def test_an_exit_and_a_cancellation_fail_the_whole_chain() -> None:
    with pytest.raises(SystemExit):
        run("add", "exit", "add")
    with pytest.raises(asyncio.CancelledError):
        run("add", "cancel task", "add", is_async=True)


def test_a_handler_that_awaits_something_canceled_fails_alone() -> None:
    assert [type(each) for each in run("add", "raise canceled", "add", is_async=True)] == [Reply, ProgramFailure, Reply]


def test_only_the_first_and_last_states_travel_and_the_first_alone_if_a_proxy_refuses_them() -> None:
    chain = ChainOutcome([ChainedOutcome(each, 0) for each in run("add", "add", "add", "read")])
    states = [each.change and each.change.state for each in _result_of(1, chain).chain]
    assert states == ['{"count":1}', "", '{"count":3}', ""]
    alone = _result_of(1, _without_reply(chain, hedgerow.HedgerowError("too_large", "413")))
    assert (alone.chain, alone.change and alone.change.state) == ([], '{"count":1}')
