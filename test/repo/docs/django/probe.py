"""An actor for test_production_rules.py. It is appended to the shop's jobs.py."""

import time
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal

from django.db import models
from django.utils import timezone
from django.utils.translation import gettext_lazy

import hedgerow
from hedgerow.django import queue_call

outages: list[Exception] = []
"""The errors of the next attempts."""


def call_provider() -> None:
    if outages:
        raise outages.pop(0)


class Size(models.TextChoices):
    SMALL = "s"


class Level(models.IntegerChoices):
    HIGH = 3


@dataclass
class Values:
    text: str = ""
    number: int = 0
    letter: Literal["s", "m"] = "m"
    size: Size | None = None
    anything: Any = None


@hedgerow.actor("probes/")
@dataclass
class Probe:
    events: list[str] = field(default_factory=list)
    times: list[datetime] = field(default_factory=list)
    values: Values = field(default_factory=Values)

    @hedgerow.method
    def note(self, step: hedgerow.Step, event: str) -> None:
        call_provider()
        self.events.append(event)

    @hedgerow.method
    def remind(self, step: hedgerow.Step, when: float | datetime) -> None:
        (step.set_alarm_at if isinstance(when, datetime) else step.set_alarm)(when, Probe.ring)

    @hedgerow.alarm
    def ring(self, step: hedgerow.Step) -> None:
        call_provider()
        self.times += [step.time, timezone.now()]

    @hedgerow.method
    def begin_relay(self, step: hedgerow.Step) -> None:
        step.set_alarm(0, Probe.relay)

    @hedgerow.alarm
    def relay(self, step: hedgerow.Step) -> None:
        time.sleep(0.3)  # longer than a wait for the queued call alone
        queue_call(Probe, step.key.removeprefix("probes/"), Probe.order)

    @hedgerow.method
    def order(self, step: hedgerow.Step) -> None:
        self.events.append("ordered")
        step.start(Probe.charge)

    @hedgerow.activity
    @staticmethod
    def charge(activity: hedgerow.Activity) -> None:
        time.sleep(0.1)
        call_provider()

    @charge.done
    def charged(self, step: hedgerow.Step, result: None) -> None:
        self.events.append("charged")

    @charge.failed
    def declined(self, step: hedgerow.Step, failure: hedgerow.ActivityFailure) -> None:
        self.events.append("declined")

    @hedgerow.method
    def keep(self, step: hedgerow.Step, values: Values, extra: Any) -> list[str]:
        self.values = values
        self.events += [extra, gettext_lazy("Yes"), Size.SMALL]
        return [gettext_lazy("No"), Size.SMALL]

    @hedgerow.method
    def refuse(self, step: hedgerow.Step) -> None:
        raise hedgerow.Rejected(Size.SMALL, gettext_lazy("No"))
