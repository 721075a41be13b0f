"""A subscription as a durable actor: a trial, renewals, invoices and dunning. main.py serves it."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta

import backend

import hedgerow

Step = hedgerow.Step[asyncio.Event]  # the type of a step with asyncio
Activity = hedgerow.Activity[asyncio.Event]
DAY = timedelta(days=1)
MONTH = 30 * DAY
MONTHLY_CENTS = 900


@dataclass
class Invoice:
    number: int
    cents: int


@dataclass
class Row:
    status: str
    revision: int


@hedgerow.actor("subscriptions/")
@dataclass
class Subscription:
    status: str = "new"
    revision: int = 0
    paid_months: int = 0
    declines: int = 0
    is_charging: bool = False
    is_saving: bool = False
    unsaved_invoices: int = 0

    @hedgerow.method
    async def start(self, step: Step) -> None:
        if self.status != "new":
            raise hedgerow.Rejected("already_started")
        self.set_status(step, "trial")
        step.set_alarm(14 * DAY, Subscription.renew)

    @hedgerow.method
    async def close(self, step: Step) -> None:
        self.check_started()
        for alarm in Subscription.renew, Subscription.collect, Subscription.suspend:
            step.cancel_alarm(alarm)
        if self.is_charging:  # the card may be charged already, so the result must be recorded first
            self.set_status(step, "closing")
        else:
            self.set_status(step, "closed")
            step.set_alarm(MONTH, Subscription.remove)  # long after the last write of the row

    @hedgerow.method
    async def refresh_row(self, step: Step) -> None:
        """An operator calls this after a revert of the state, which may wait for an activity that has ended."""
        self.check_started()
        self.is_saving = False
        self.set_status(step, self.status)

    @hedgerow.alarm
    async def renew(self, step: Step) -> None:
        step.set_alarm(0, Subscription.collect)
        step.set_alarm(7 * DAY, Subscription.suspend)

    @hedgerow.alarm
    async def suspend(self, step: Step) -> None:
        self.set_status(step, "suspended")  # until a charge succeeds

    @hedgerow.alarm
    async def collect(self, step: Step) -> None:
        self.is_charging = True
        step.start(Subscription.charge)

    @hedgerow.activity(longest_pause=3600)
    @staticmethod
    async def charge(activity: Activity) -> None:
        if not await backend.charge(idempotency_key=activity.id):
            raise hedgerow.Rejected("declined")

    @charge.done
    async def paid(self, step: Step, _: None) -> None:
        self.is_charging = False
        self.paid_months += 1
        self.unsaved_invoices += 1
        step.start(Subscription.save_invoice, Invoice(self.paid_months, MONTHLY_CENTS))
        if self.status == "closing":
            await self.close(step)
        else:
            self.set_status(step, "active")
            step.cancel_alarm(Subscription.suspend)
            step.set_alarm(MONTH, Subscription.renew)

    @charge.failed
    async def declined(self, step: Step, _: hedgerow.ActivityFailure) -> None:
        self.is_charging = False
        self.declines += 1
        if self.status == "closing":
            await self.close(step)
        else:
            step.set_alarm(DAY, Subscription.collect)

    @hedgerow.activity(max_concurrent=8)  # each attempt has a connection
    @staticmethod
    async def save_invoice(activity: Activity, invoice: Invoice) -> None:
        await backend.save_invoice(activity.key.removeprefix("subscriptions/"), invoice.number, invoice.cents)

    @save_invoice.done
    async def invoice_saved(self, step: Step, _: None) -> None:
        self.unsaved_invoices -= 1

    def set_status(self, step: Step, status: str) -> None:
        self.status = status
        self.revision = max(self.revision + 1, int(step.time.timestamp() * 1000))  # also rises after a revert
        if not self.is_saving:
            self.is_saving = True
            step.start(Subscription.save_row, Row(self.status, self.revision))

    @hedgerow.activity(max_concurrent=8)
    @staticmethod
    async def save_row(activity: Activity, row: Row) -> None:
        await backend.save_row(activity.key, row.status, row.revision)

    @save_row.done
    async def row_saved(self, step: Step, _: None, activity: hedgerow.EndedActivity[Row]) -> None:
        self.is_saving = activity.input.revision != self.revision
        if self.is_saving:  # the state has changed meanwhile
            step.start(Subscription.save_row, Row(self.status, self.revision))

    @hedgerow.alarm
    async def remove(self, step: Step) -> None:
        if self.is_saving or self.unsaved_invoices:  # the deletion would cancel those activities
            step.set_alarm(DAY, Subscription.remove)
        else:
            step.start(Subscription.delete_row)

    @hedgerow.activity(max_concurrent=8)
    @staticmethod
    async def delete_row(activity: Activity) -> None:
        await backend.delete_row(activity.key)

    @delete_row.done
    async def row_deleted(self, step: Step, _: None) -> None:
        step.delete()

    def check_started(self) -> None:
        """Without this check, a call with a mistyped id would store a new actor."""
        if self.status == "new":
            raise hedgerow.Rejected("not_started")
