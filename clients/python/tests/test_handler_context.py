"""The option `handler_context` of `attach`."""

import threading
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass

import pytest
from nodes import BINARY, raises

import hedgerow
from hedgerow.testing import start_node

events: list[tuple[str, int]] = []


def note(event: str) -> None:
    events.append((event, threading.get_ident()))


@contextmanager
def noting() -> Generator[None]:
    note("enter")
    try:
        yield
    finally:
        note("exit")


@hedgerow.actor("lamps/")
@dataclass
class Lamp:
    @hedgerow.method
    def start(self, step: hedgerow.Step) -> None:
        note("run")
        step.set_alarm(3600)

    def on_alarm(self, step: hedgerow.Step) -> None:
        note("run")
        raise ValueError("the lamp is broken")


def expect_one_run_in_the_context() -> None:
    assert [event for event, _ in events] == ["enter", "run", "exit"]
    assert len({thread for _, thread in events}) == 1
    events.clear()


def test_each_handler_runs_in_the_context_on_its_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HEDGEROW_BINARY", str(BINARY))
    with (
        start_node() as node,
        hedgerow.attach(node.address, actors=[Lamp], on_key=lambda *_: note("run"), handler_context=noting) as client,
    ):
        client.actor(Lamp, "1").call(Lamp.start)
        expect_one_run_in_the_context()
        client.send_to_owner("plain", "")
        expect_one_run_in_the_context()
        with raises("handler_failed", "broken"):
            node.ring_alarm("lamps/1")
        expect_one_run_in_the_context()


def test_a_context_that_is_no_function_is_refused() -> None:
    with pytest.raises(TypeError, match="handler_context"):
        hedgerow.attach("http://127.0.0.1:1", handler_context=threading.Lock())  # type: ignore[arg-type]
