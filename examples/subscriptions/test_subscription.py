"""Tests a year of billing without a node, a payment service or a database. Run it with pytest."""

from datetime import timedelta
from unittest.mock import AsyncMock

import backend
import pytest
from subscription import Subscription

import hedgerow
from hedgerow.testing import OfflineActor


def test_twelve_renewals_with_one_declined_card(monkeypatch: pytest.MonkeyPatch) -> None:
    results: dict[str, bool] = {}

    async def charge(idempotency_key: str) -> bool:  # declines the third charge, and replays each key's result
        return results.setdefault(idempotency_key, len(results) != 2)

    monkeypatch.setattr(backend, "charge", charge)
    monkeypatch.setattr(backend, "save_row", AsyncMock())
    monkeypatch.setattr(backend, "save_invoice", save_invoice := AsyncMock())
    subscription = OfflineActor(Subscription, "ann")
    subscription.run_queued_call(hedgerow.queued_call(Subscription, "ann", Subscription.start))
    subscription.pass_time(timedelta(days=365), run_activities=True)
    state = subscription.state()
    assert (state.status, state.paid_months, state.declines) == ("active", 12, 1)
    assert save_invoice.await_count == 12
