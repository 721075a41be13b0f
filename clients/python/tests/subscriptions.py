"""Actors with named alarms, for several tests."""

import asyncio
from dataclasses import dataclass, field
from datetime import datetime, timedelta

import hedgerow

HOUR = 3600


@hedgerow.actor("subscriptions/")
@dataclass
class Subscription:
    fired: list[str] = field(default_factory=list)
    declines: int = 0
    """Number of the attempts of a charge that fail."""
    paid: int = 0

    @hedgerow.method
    def start(self, step: hedgerow.Step, charge_in: float, remind_in: float, plain_in: float) -> None:
        step.set_alarm(HOUR, Subscription.remind)  # a later call replaces it
        step.set_alarm(charge_in, Subscription.charge)
        step.set_alarm_at(step.time + timedelta(seconds=remind_in), Subscription.remind)
        step.set_alarm(plain_in)

    @hedgerow.method
    def times(self, step: hedgerow.Step) -> list[datetime | None]:
        return [step.alarm_time_of(Subscription.charge), step.alarm_time_of("remind"), step.alarm_time]

    @hedgerow.method
    def decline(self, step: hedgerow.Step, attempts: int) -> None:
        self.declines = attempts

    @hedgerow.method
    def pay(self, step: hedgerow.Step, cents: int) -> int:
        if cents <= self.paid:
            raise hedgerow.Rejected("too_low", f"pay more than {self.paid}")
        self.paid += cents
        return self.paid

    @hedgerow.method
    def mute(self, step: hedgerow.Step) -> None:
        step.cancel_alarm(Subscription.remind)
        step.cancel_alarm("retired")

    @hedgerow.method
    def close(self, step: hedgerow.Step) -> None:
        step.set_alarm(0, Subscription.charge)
        step.delete()
        step.cancel_alarm(Subscription.remind)

    @hedgerow.alarm(first_pause=0.02, longest_pause=timedelta(milliseconds=70))
    def charge(self, step: hedgerow.Step) -> None:
        if step.attempt <= self.declines:
            raise OSError("the card was declined")
        assert step.alarm_time_of(Subscription.charge) is None
        self.fired.append(f"charge {step.attempt}")

    @hedgerow.alarm
    def remind(self, step: hedgerow.Step) -> None:
        self.fired.append("remind" if step.alarm_time is None else "remind before plain")

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.fired.append("plain")


@hedgerow.actor("trials/")
@dataclass
class AsyncTrial:
    """Its alarms set themselves and each other, which a type checker must follow."""

    warnings: int = 0
    has_ended: bool = False

    @hedgerow.method
    async def start(self, step: hedgerow.Step[asyncio.Event]) -> None:
        step.set_alarm(0, AsyncTrial.warn)

    @hedgerow.alarm
    async def warn(self, step: hedgerow.Step[asyncio.Event]) -> None:
        self.warnings += 1
        if self.warnings < 2:
            step.set_alarm(0, AsyncTrial.warn)
        else:
            step.set_alarm(0, AsyncTrial.end)

    @hedgerow.alarm(attempts=3, timeout=90)
    async def end(self, step: hedgerow.Step[asyncio.Event]) -> None:
        step.cancel_alarm(AsyncTrial.warn)
        self.has_ended = True
