"""A subscription as a durable actor: a trial, renewals, invoices and dunning. main.py serves it."""

import asyncio
from dataclasses import dataclass, field
from datetime import timedelta

import backend

import hedgerow

Step = hedgerow.Step[asyncio.Event]  # the type of a step with asyncio
DAY = timedelta(days=1)
MONTH = 30 * DAY
MONTHLY_CENTS = 900


@dataclass
class Invoice:
    number: int
    cents: int


@hedgerow.actor("subscriptions/")
@dataclass
class Subscription:
    status: str = "new"
    revision: int = 0
    paid_months: int = 0
    declines: int = 0
    is_charging: bool = False
    unsaved_invoices: list[Invoice] = field(default_factory=list)

    @hedgerow.method
    async def start(self, step: Step) -> None:
        if self.status != "new":
            raise hedgerow.Rejected("already_started")
        self.set_status(step, "trial")
        step.set_alarm(14 * DAY, Subscription.renew)

    @hedgerow.method
    async def close(self, step: Step) -> None:
        self.check_started()
        step.cancel_alarm(Subscription.renew)
        step.cancel_alarm(Subscription.suspend)
        if self.is_charging:  # the card may be charged already, so `charge` must record the result first
            self.set_status(step, "closing")
            return
        step.cancel_alarm(Subscription.charge)
        self.set_status(step, "closed")
        step.set_alarm(MONTH, Subscription.remove)  # long after the last write of the row

    @hedgerow.method
    async def refresh_row(self, step: Step) -> None:
        """An operator calls this after a revert of the state."""
        self.check_started()
        self.set_status(step, self.status)

    @hedgerow.alarm
    async def renew(self, step: Step) -> None:
        step.set_alarm(0, Subscription.charge)
        step.set_alarm(7 * DAY, Subscription.suspend)

    @hedgerow.alarm(longest_pause=3600)
    async def charge(self, step: Step) -> None:
        if not self.is_charging:  # stored before the provider is called, so `close` knows of the charge
            self.is_charging = True
            step.set_alarm(0, Subscription.charge)
            return
        is_paid = await backend.charge(idempotency_key=f"{step.key}/{self.paid_months}/{self.declines}")
        self.is_charging = False
        if is_paid:
            self.paid_months += 1
            self.unsaved_invoices.append(Invoice(self.paid_months, MONTHLY_CENTS))
            step.set_alarm(0, Subscription.save_invoices)
        else:
            self.declines += 1  # the next charge gets a new key
        if self.status == "closing":
            await self.close(step)
        elif is_paid:
            self.set_status(step, "active")
            step.cancel_alarm(Subscription.suspend)
            step.set_alarm(MONTH, Subscription.renew)
        else:
            step.set_alarm(DAY, Subscription.charge)

    @hedgerow.alarm
    async def suspend(self, step: Step) -> None:
        self.set_status(step, "suspended")  # until a charge succeeds

    @hedgerow.alarm
    async def save_invoices(self, step: Step) -> None:
        for invoice in self.unsaved_invoices:
            await backend.save_invoice(step.key.removeprefix("subscriptions/"), invoice.number, invoice.cents)
        self.unsaved_invoices = []

    @hedgerow.alarm
    async def remove(self, step: Step) -> None:
        await self.save_invoices(step)  # the deletion would drop those that are still unsaved
        await backend.delete_row(step.key)
        step.delete()

    @hedgerow.alarm
    async def save_row(self, step: Step) -> None:
        await backend.save_row(step.key, self.status, self.revision)

    def set_status(self, step: Step, status: str) -> None:
        self.status = status
        self.revision = max(self.revision + 1, int(step.time.timestamp() * 1000))  # also rises after a revert
        if step.alarm_time_of(Subscription.save_row) is None:
            step.set_alarm(1, Subscription.save_row)

    def check_started(self) -> None:
        """Without this check, a call with a mistyped id would store a new actor."""
        if self.status == "new":
            raise hedgerow.Rejected("not_started")
