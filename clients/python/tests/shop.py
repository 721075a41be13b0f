"""Actors for the tests. Their annotations are texts, and name classes that follow them."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

import pydantic

import hedgerow


@hedgerow.actor("shows/")
@dataclass
class Show:
    holds: dict[str, Hold] = field(default_factory=dict)
    released_at: datetime | None = None

    @hedgerow.method
    def reserve(self, step: hedgerow.Step, seat: str, seconds: float = 3600, *, guest: str = "ann") -> Hold:
        self.holds[seat], is_taken = Hold(guest, step.time + timedelta(seconds=seconds)), seat in self.holds
        if is_taken:
            raise hedgerow.Rejected("taken", seat)
        step.set_alarm_at(min(hold.until for hold in self.holds.values()))
        return self.holds[seat]

    @hedgerow.method(name="Put")
    def put(self, step: hedgerow.Step, holds: dict[str, Hold]) -> Show:
        self.holds |= holds
        return self

    @hedgerow.method
    def pay(self, step: hedgerow.Step, seat: str) -> int:
        self.reserve(step, seat)
        return step.node.actor(Till, "1").call(Till.add, Sale(amount=5))

    @hedgerow.method
    def cancel(self, step: hedgerow.Step) -> None:
        step.delete()

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.holds = {seat: hold for seat, hold in self.holds.items() if hold.until > step.time}
        self.released_at = step.time

    def undeclared(self, step: hedgerow.Step) -> None:
        self.holds.clear()


@dataclass
class Hold:
    guest: str
    until: datetime


def rename_revenue(state: dict[str, Any], version: int) -> dict[str, Any]:
    return {"takings": state["revenue"]}


@hedgerow.actor("tills/", version=2, migrate=rename_revenue)
class Till(pydantic.BaseModel):
    takings: int = 0
    last: Sale | None = None

    @hedgerow.method
    async def add(self, step: hedgerow.Step[asyncio.Event], sale: Sale) -> int:
        await asyncio.sleep(0)
        self.takings, self.last = self.takings + sale.amount, sale
        step.set_alarm(3600)
        return self.takings

    async def on_alarm(self, step: hedgerow.Step[asyncio.Event]) -> None:
        self.takings = 0


class Sale(pydantic.BaseModel):
    amount: int = pydantic.Field(gt=0)


@hedgerow.actor("tills/")
@dataclass
class OldTill:
    revenue: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step, amount: int) -> int:
        self.revenue += amount
        return self.revenue
