"""`KeyState`, its step and `OfflineKey`, without a node."""

import asyncio
import math
import threading
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, assert_type
from unittest.mock import Mock

import pytest

import hedgerow
from hedgerow.testing import OfflineKey


@dataclass
class Tally:
    count: int = 0


def count(tally: Tally, data: bytes, step: hedgerow.Step) -> str:
    tally.count += 1
    step.set_alarm(timedelta(minutes=1))
    if data == b"reject":
        raise hedgerow.Rejected("full", "try: later")
    if data == b"forward":
        step.node.send_to_owner("other", "")
    if data == b"cancel":
        step.cancel_alarm()
    return f"{step.key} {tally.count}"


def expire(_: Tally, step: hedgerow.Step) -> None:
    if step.attempt == 1:
        raise hedgerow.Rejected("not_yet")
    step.delete()


async def count_async(tally: Tally, data: bytes, step: hedgerow.Step[asyncio.Event]) -> str:
    await asyncio.sleep(0)
    tally.count += 1
    step.set_alarm(5)
    return str(tally.count)


async def reset_async(tally: Tally, step: hedgerow.Step[asyncio.Event]) -> None:
    await asyncio.sleep(0)
    tally.count = 0


TALLIES = hedgerow.KeyState(Tally, on_message=count, on_alarm=expire)
ASYNC_TALLIES = hedgerow.KeyState(Tally, on_message=count_async, on_alarm=reset_async)


FULL = hedgerow.Rejected("full", "later")


@pytest.mark.parametrize(
    ("errors", "expected", "text"),
    [
        ([FULL], hedgerow.RejectedError, "^full: later"),
        ([ExceptionGroup("inner", [FULL])], hedgerow.RejectedError, "^full: later"),
        ([FULL, hedgerow.Rejected("full", "later")], hedgerow.RejectedError, "^full: later"),
        ([FULL, hedgerow.Rejected("closed")], hedgerow.HandlerFailedError, "Rejected: full: later; Rejected: closed"),
        ([FULL, OSError("no disk")], hedgerow.HandlerFailedError, "Rejected: full: later; OSError: no disk"),
    ],
)
def test_a_task_group_rejects_unless_it_has_another_error(
    errors: list[Exception], expected: type[Exception], text: str
) -> None:
    async def fail(error: Exception) -> None:
        raise error

    async def on_message(tally: Tally, _: bytes, __: hedgerow.Step[asyncio.Event]) -> None:
        tally.count += 1
        async with asyncio.TaskGroup() as group:
            group.create_task(asyncio.sleep(3600))
            for error in errors:
                group.create_task(fail(error))

    key = OfflineKey(hedgerow.KeyState(Tally, on_message=on_message))
    with pytest.raises(expected, match=text):
        asyncio.run(key.send(""))
    assert key.state is None


def test_a_key_stores_the_changes_of_its_steps() -> None:
    key = OfflineKey(TALLIES, key="a/1")
    assert [key.state, key.alarm_in] == [None, None]
    assert key.send("") == b"a/1 1"
    assert [key.state, key.alarm_in] == [Tally(1), 60]
    key.send(b"cancel")
    assert [key.state, key.alarm_in] == [Tally(2), None]
    with pytest.raises(hedgerow.NotFoundError, match="'a/1' has no alarm"):
        key.ring_alarm()


def test_a_rejection_changes_nothing_and_raises_the_error_of_a_sender() -> None:
    key = OfflineKey(TALLIES, state=Tally(5))
    with pytest.raises(hedgerow.RejectedError) as caught:
        key.send("reject")
    assert caught.value.rejection == hedgerow.Rejection("full", "try: later")
    assert [key.state, key.alarm_in] == [Tally(5), None]


def test_a_subclass_of_rejected_needs_a_code_but_may_have_its_own_text() -> None:
    class Full(hedgerow.Rejected):
        def __init__(self, has_code: bool) -> None:
            if has_code:
                super().__init__("full", "try later")

        def __str__(self) -> str:
            return "the room is full"

    def refuse(_: Tally, data: bytes, __: hedgerow.Step) -> None:
        raise Full(has_code=bool(data))

    key = OfflineKey(hedgerow.KeyState(Tally, on_message=refuse))
    with pytest.raises(hedgerow.RejectedError) as caught:
        key.send("with a code")
    assert caught.value.rejection == hedgerow.Rejection("full", "try later")
    with pytest.raises(hedgerow.HandlerFailedError, match="Full: the room is full"):
        key.send("")


def test_a_failed_alarm_stays_for_its_next_attempt() -> None:
    key = OfflineKey(TALLIES)
    key.send("")
    with pytest.raises(hedgerow.HandlerFailedError, match="not_yet") as caught:
        key.ring_alarm()
    assert isinstance(caught.value.__cause__, hedgerow.Rejected)
    assert [key.state, key.alarm_in] == [Tally(1), 60]
    key.ring_alarm()
    assert [key.state, key.alarm_in] == [None, None]


def test_a_step_has_only_the_given_node_and_a_rejection_from_there_is_a_failure() -> None:
    with pytest.raises(hedgerow.HandlerFailedError, match=r"offline actor or key .* pass a mock as node"):
        OfflineKey(TALLIES).send("forward")
    node = Mock(send_to_owner=Mock(side_effect=hedgerow.HedgerowError("rejected", "elsewhere")))
    with pytest.raises(hedgerow.HandlerFailedError, match="elsewhere"):
        OfflineKey(TALLIES, node=node).send("forward")


def test_with_async_handlers_the_calls_are_awaited_one_at_a_time() -> None:
    async def main() -> None:
        key = OfflineKey(ASYNC_TALLIES)
        reply, error = await asyncio.gather(key.send(""), key.send(""), return_exceptions=True)
        assert (reply, type(error), key.alarm_in) == (b"1", RuntimeError, 5)
        await key.ring_alarm()
        assert [key.state, key.alarm_in] == [Tally(0), None]

    asyncio.run(main())


def test_a_step_knows_the_pending_alarm_and_refuses_calls_after_its_end() -> None:
    steps: list[hedgerow.Step] = []

    def keep(_: Tally, step: hedgerow.Step) -> None:
        steps.append(step)
        step.set_alarm(3600)

    began = datetime.now(UTC)
    key = OfflineKey(hedgerow.KeyState(Tally, on_message=lambda tally, _, step: keep(tally, step), on_alarm=keep))
    key.send("")
    key.send("")
    key.ring_alarm()
    first, second, ringing = (step.alarm_time for step in steps)
    assert (first, ringing) == (None, None)
    assert second is not None
    assert second >= began + timedelta(hours=1)
    for call in (partial(steps[0].set_alarm, 1), steps[0].cancel_alarm, steps[0].delete):
        with pytest.raises(RuntimeError, match="the step has ended"):
            call()


@pytest.mark.parametrize("delay", [math.nan, math.inf, -math.inf, True, "20", datetime.now(UTC)], ids=type)
def test_an_invalid_delay_fails_the_step(delay: Any) -> None:
    tallies = hedgerow.KeyState(Tally, on_message=lambda _, __, step: step.set_alarm(delay), on_alarm=expire)
    with pytest.raises(hedgerow.HandlerFailedError, match=r"delay is .*: (pass|give)"):
        OfflineKey(tallies).send("")


def test_a_returned_state_or_coroutine_fails_the_step() -> None:
    def return_state(tally: Tally, *_: object) -> Any:
        tally.count += 1
        return tally

    key = OfflineKey(hedgerow.KeyState(Tally, on_message=return_state))
    with pytest.raises(hedgerow.HandlerFailedError, match="bad reply: it is Tally"):
        key.send("")
    assert key.state is None
    key = OfflineKey(hedgerow.KeyState(Tally, on_message=count, on_alarm=lambda *_: asyncio.sleep(0)))
    key.send("")
    with pytest.raises(hedgerow.HandlerFailedError, match="it is a coroutine"):
        key.ring_alarm()


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"on_alarm": reset_async}, "use async def for both or none"),
        ({"alarm_timeout": 5}, "alarm_timeout has no effect without on_alarm"),
        ({"on_alarm": expire, "alarm_timeout": 0}, "alarm_timeout is 0 seconds"),
        ({"on_alarm": 7}, "on_alarm is int"),
    ],
)
def test_an_invalid_option_is_refused(options: dict[str, Any], problem: str) -> None:
    with pytest.raises((TypeError, ValueError), match=problem):
        hedgerow.KeyState(Tally, on_message=count, **options)


@pytest.mark.parametrize(
    ("attach", "key_states", "problem"),
    [
        (hedgerow.attach, {"a/": ASYNC_TALLIES}, r"key_states\['a/'\] has async functions"),
        (hedgerow.attach_async, {"a/": TALLIES}, r"key_states\['a/'\] has plain functions"),
        (hedgerow.attach, {"a/": count}, r"key_states\['a/'\] is function"),
        (hedgerow.attach, TALLIES, "key_states is KeyState: pass a dict"),
    ],
)
def test_attach_refuses_handlers_that_it_cannot_run(attach: Any, key_states: object, problem: str) -> None:
    with pytest.raises(TypeError, match=problem):
        attach("http://127.0.0.1:1", key_states=key_states)


async def checked_only_by_mypy(step: hedgerow.Step[asyncio.Event]) -> None:
    """`mypy --strict` reports an ignore comment that it does not need."""
    assert_type(TALLIES, hedgerow.KeyState[Tally, threading.Event])
    assert_type(OfflineKey(TALLIES).state, Tally | None)
    assert_type(OfflineKey(TALLIES, state="{}").state, Tally | None)
    assert_type(OfflineKey(TALLIES).send(""), bytes)
    assert_type(await OfflineKey(ASYNC_TALLIES).send(""), bytes)
    assert_type(step.node, hedgerow.AsyncAttachedCluster)
    hedgerow.KeyState(Tally, on_message=lambda tally, _, __: tally.total)  # type: ignore[attr-defined]
    hedgerow.KeyState(int, on_message=count)  # type: ignore[arg-type]
    hedgerow.attach("", key_states={"a/": ASYNC_TALLIES})  # type: ignore[dict-item]
