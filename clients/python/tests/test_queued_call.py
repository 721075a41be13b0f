"""The encoding of queued calls, and their runs on offline actors."""

import asyncio
import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from nodes import raises

import hedgerow
from hedgerow.testing import OfflineActor


@hedgerow.actor("tabs/")
@dataclass
class Tab:
    cents: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step, cents: int, id: str = "") -> None:
        if cents < 0:
            raise hedgerow.Rejected("negative")
        self.cents += cents


@hedgerow.actor("tabs/")
@dataclass
class AsyncTab:
    cents: int = 0

    @hedgerow.method
    async def add(self, step: hedgerow.Step[asyncio.Event], cents: int) -> None:
        if cents < 0:
            raise hedgerow.Rejected("negative")
        self.cents += cents


def test_a_queued_call_has_the_key_and_the_message_also_with_an_argument_named_id() -> None:
    call = hedgerow.queued_call(Tab, "7", Tab.add, 5, id="\0")
    assert call == (call.key, call.message) == ("tabs/7", r'{"method":"add","args":[5,"\u0000"]}')


def test_a_wrong_id_method_or_argument_raises_before_anything_can_be_queued() -> None:
    with pytest.raises(ValueError, match="id is empty"):
        hedgerow.queued_call(Tab, "", Tab.add, 5)
    with pytest.raises(TypeError, match="the argument 'cents'"):
        hedgerow.queued_call(Tab, "7", Tab.add, "5")  # type: ignore[arg-type]
    foreign_method: Any = AsyncTab.add
    with pytest.raises(TypeError, match="no method of the actor Tab"):
        hedgerow.queued_call(Tab, "7", foreign_method, 5)


@pytest.mark.parametrize("kind", [Tab, AsyncTab])
def test_an_offline_actor_runs_its_own_queued_calls_with_the_errors_of_direct_calls(kind: Any) -> None:
    tab = OfflineActor(kind, "7")
    tab.run_queued_call(hedgerow.queued_call(kind, "7", kind.add, 5))
    asyncio.run(tab.run_queued_call_async(hedgerow.queued_call(kind, "7", kind.add, 2)))
    with raises("rejected", "negative"):
        tab.run_queued_call(hedgerow.queued_call(kind, "7", kind.add, -1))
    with raises("no_handler", "no method"):
        tab.run_queued_call(("tabs/7", '{"method":"pay"}'))
    with pytest.raises(ValueError, match="for 'tabs/8', not for 'tabs/7'"):
        tab.run_queued_call(hedgerow.queued_call(kind, "8", kind.add, 1))
    with pytest.raises(TypeError, match="pass the result of"):
        tab.run_queued_call(kind.add)
    assert tab.state().cents == 7


def test_each_prefix_gets_the_function_name_of_the_nodes() -> None:
    cases = json.loads((Path(__file__).parents[3] / "test/values/queue-function-names.json").read_bytes())
    assert {prefix: hedgerow.queue_function_name(prefix) for prefix in cases["names"]} == cases["names"]
    for prefix in cases["invalid"]:
        with pytest.raises(ValueError, match="ends in / or :"):
            hedgerow.queue_function_name(prefix)
