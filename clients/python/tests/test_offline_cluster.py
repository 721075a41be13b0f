"""Several offline actors on one clock."""

from dataclasses import dataclass, field
from datetime import UTC, datetime

from nodes import raises

import hedgerow
from hedgerow.testing import OfflineCluster

MIDNIGHT = datetime(2030, 1, 1, tzinfo=UTC)


@hedgerow.actor("diaries/")
@dataclass
class Diary:
    lines: list[str] = field(default_factory=list)

    @hedgerow.method
    def write(self, step: hedgerow.Step, line: str) -> None:
        self.lines.append(f"{step.time:%M:%S} {line}")


@hedgerow.actor("timers/")
@dataclass
class Timer:
    failures: int = 0

    @hedgerow.method
    def start(self, step: hedgerow.Step, seconds: int, failures: int = 0) -> None:
        self.failures = failures
        step.set_alarm(seconds)

    def on_alarm(self, step: hedgerow.Step) -> None:
        if step.attempt <= self.failures:
            raise ValueError("not yet")
        step.node.actor(Diary, "1").call(Diary.write, step.key)


def test_alarms_and_their_retries_fire_in_the_order_of_their_times_and_call_other_actors() -> None:
    cluster = OfflineCluster([Diary, Timer], time=MIDNIGHT)
    cluster.actor(Timer, "late").call(Timer.start, 61)
    cluster.actor(Timer, "failing").call(Timer.start, 10, failures=2)
    cluster.run_queued_call(hedgerow.queued_call(Timer, "early", Timer.start, 12))
    cluster.pass_time(60)
    cluster.actor(Diary, "1").call(Diary.write, "now")
    assert cluster.actor(Diary, "1").state().lines == ["00:12 timers/early", "00:13 timers/failing", "01:00 now"]


def test_an_actor_whose_class_was_not_given_has_no_handler() -> None:
    with raises("no_handler", "give its class"):
        OfflineCluster([Diary]).actor(Timer, "1")
