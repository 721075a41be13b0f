"""A further actor for test_app.py. It is appended to the example's jobs.py."""

from dataclasses import dataclass, field

import hedgerow
from hedgerow.django import get_actor, queue_call

from .models import Show


@hedgerow.actor("counters/")
@dataclass
class Counter:
    amounts: list[int] = field(default_factory=list)

    @hedgerow.method
    def add(self, step: hedgerow.Step, amount: int) -> int:
        if amount < 0:
            raise hedgerow.Rejected("negative")
        self.amounts.append(amount)
        return sum(self.amounts)

    @hedgerow.method
    def pass_on(self, step: hedgerow.Step, amount: int) -> None:
        queue_call(Counter, 2, Counter.add, amount)
        get_actor(Counter, 3).call(Counter.add, amount)

    @hedgerow.method
    def add_show_in(self, step: hedgerow.Step, hours: int) -> None:
        step.set_alarm(hours * 3600)

    def on_alarm(self, step: hedgerow.Step) -> None:
        Show.objects.create(seats=step.key.removeprefix("counters/"))
