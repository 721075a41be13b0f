"""The service of busy-service.mjs in Python."""

import json
import os
import sys
from dataclasses import dataclass, field
from datetime import datetime

import hedgerow

URL = sys.argv[1]
ALARM_SECONDS = 0.2
reader = hedgerow.connect(URL)
last_times: dict[str, datetime] = {}
"""The time of each key's last run. The calls of a chain share one."""


def report(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def describe(calls: list[int]) -> str:
    return f"{len(calls)} {calls[-1] if calls else 'undefined'}"


def check_stored(kind: str, key: str, seen: str) -> None:
    entry = reader.get(key)
    calls = json.loads(entry.value)["calls"] if entry else []
    is_stored = describe(calls[: int(seen.split()[0])]) == seen
    report(f"{'stored' if is_stored else 'unstored'} {kind} {key} {seen}")


def busy_actor(prefix: str, is_pure: bool) -> type:
    @hedgerow.actor(prefix, pure=is_pure)
    @dataclass
    class Busy:
        calls: list[int] = field(default_factory=list)

        @hedgerow.method
        def add(self, step: hedgerow.Step, call: int) -> str:
            return self._append(step, call)

        @hedgerow.method
        def set(self, step: hedgerow.Step, call: int) -> str:
            if step.alarm_time is None:
                step.set_alarm(ALARM_SECONDS)
            return self._append(step, call)

        @hedgerow.method
        def reject(self, step: hedgerow.Step, call: int) -> str:
            raise hedgerow.Rejected("no", self._append(step, call))

        @hedgerow.method
        def start(self, step: hedgerow.Step, call: int) -> str:
            seen = self._append(step, call)
            step.start(Busy.mail, describe(self.calls))
            return seen

        def on_alarm(self, step: hedgerow.Step) -> None:
            check_stored("alarm", step.key, describe(self.calls))

        @hedgerow.activity
        @staticmethod
        def mail(activity: hedgerow.Activity, made: str) -> None:
            check_stored("activity", activity.key, made)

        def _append(self, step: hedgerow.Step, call: int) -> str:
            if last_times.get(step.key) == step.time:
                report(f"follower {step.key}")
            last_times[step.key] = step.time
            seen = describe(self.calls)
            if not is_pure:
                check_stored("call", step.key, seen)
            self.calls.append(call)
            return seen

    return Busy


with hedgerow.attach(URL, actors=[busy_actor("pure/", True), busy_actor("plain/", False)]) as cluster:
    report("attached")
    cluster.wait_closed()
