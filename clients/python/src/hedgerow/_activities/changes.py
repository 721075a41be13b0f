"""The activities that one step starts and cancels."""

from __future__ import annotations

import re
import uuid
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from .._arguments import check_type
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .decorator import ActivityFunction, name_of_activity
from .limits import MAX_ACTOR_ACTIVITIES, MAX_STEP_INPUT_BYTES

if TYPE_CHECKING:
    from .declaration import DeclaredActivity

_ID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


class ActivityChanges:
    def __init__(self, declared: Mapping[str, DeclaredActivity]) -> None:
        self.started: list[pb.ActivityStart] = []
        self.canceled: dict[str, None] = {}
        self._declared = declared
        self._input_bytes = 0

    def start(self, activity: ActivityFunction[Any, Any], input: object) -> str:
        if (declared := self._declared.get(name := name_of_activity(activity))) is None:
            fix = "define it in this actor's class with @hedgerow.activity"
            raise RuntimeError(f"start has got the undeclared activity {name!r}: {fix}")
        text, fix = declared.dump_input(input), "start the others when some have ended"
        if len(self.started) == MAX_ACTOR_ACTIVITIES:
            raise too_many_activities_error()
        if (input_bytes := self._input_bytes + len(text.encode())) > MAX_STEP_INPUT_BYTES:
            raise ValueError(f"the inputs of this step have over {MAX_STEP_INPUT_BYTES} bytes of JSON: {fix}")
        self._input_bytes = input_bytes
        self.started.append(pb.ActivityStart(id=(id := str(uuid.uuid4())), name=name, input=text))
        return id

    def cancel(self, id: str) -> None:
        check_type(str, id=id)
        if _ID.fullmatch(id):
            self.canceled[id] = None


def too_many_activities_error() -> ValueError:
    problem = f"an actor may have at most {MAX_ACTOR_ACTIVITIES} unfinished activities"
    return ValueError(f"{problem}: start the others when some have ended")
