"""A subscription as a durable actor: a trial, renewals, dunning and a reward for its referrer. main.py serves it."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta

import backend

import hedgerow

Step = hedgerow.Step[asyncio.Event]
MONTH = timedelta(days=30)


@hedgerow.actor("subscriptions/")
@dataclass
class Subscription:
    status: str = "new"
    revision: int = 0
    referrer: str = ""
    paid_months: int = 0
    free_months: int = 0

    @hedgerow.method
    async def start(self, step: Step, referrer: str) -> None:
        if self.status != "new":
            raise hedgerow.Rejected("already_started")
        self.referrer = referrer
        self.set_status(step, "trial")
        step.set_alarm(timedelta(days=14), Subscription.renew)

    @hedgerow.method
    async def add_free_month(self, step: Step) -> None:
        self.free_months += 1

    @hedgerow.alarm
    async def renew(self, step: Step) -> None:
        if self.free_months > 0:
            self.free_months -= 1
            step.set_alarm(MONTH, Subscription.renew)
        else:
            step.set_alarm(0, Subscription.charge)
            step.set_alarm(timedelta(days=7), Subscription.suspend)

    @hedgerow.alarm(longest_pause=3600)
    async def charge(self, step: Step) -> None:
        await backend.charge(idempotency_key=f"{step.key}/{self.paid_months}")
        self.paid_months += 1
        self.set_status(step, "active")
        step.cancel_alarm(Subscription.suspend)
        step.set_alarm(MONTH, Subscription.renew)
        if self.referrer and self.paid_months == 1:
            step.set_alarm(0, Subscription.reward)

    @hedgerow.alarm
    async def suspend(self, step: Step) -> None:
        self.set_status(step, "suspended")  # until a retry of the charge succeeds

    @hedgerow.alarm(attempts=150)  # about a day
    async def reward(self, step: Step) -> None:
        referrer = step.node.actor(Subscription, self.referrer)
        await referrer.with_id(step.key, ttl=MONTH).call(Subscription.add_free_month)

    @hedgerow.alarm
    async def save_row(self, step: Step) -> None:
        await backend.save_row(step.key, self.status, self.revision)

    def set_status(self, step: Step, status: str) -> None:
        self.status, self.revision = status, self.revision + 1
        step.set_alarm(0, Subscription.save_row)
