"""Tests orders.py without a node or a payment service. Run it with pytest."""

from unittest.mock import patch

from orders import Order

from hedgerow.testing import OfflineActor


def test_a_charge_has_the_id_of_its_activity() -> None:
    order = OfflineActor(Order)
    order.call(Order.place, 500)
    with patch("orders.post", return_value="receipt-7") as post:
        order.run_activity(Order.charge)
    post.assert_called_once_with("/charges", "500", idempotency_key=order.state().charge_id)
    assert order.state().status == "paid"


def test_a_charge_that_wins_the_race_is_recorded() -> None:
    order = OfflineActor(Order)
    order.call(Order.place, 500)
    order.begin_activity(Order.charge)
    order.call(Order.cancel)
    order.finish_activity(Order.charge, "receipt-7")
    assert order.state().status == "paid"


def test_a_cancellation_after_a_lost_response_starts_a_refund() -> None:
    order = OfflineActor(Order)
    order.call(Order.place, 500)
    order.fail_activity(Order.charge, TimeoutError())
    order.call(Order.cancel)
    assert [activity.name for activity in order.activities] == ["refund"]
