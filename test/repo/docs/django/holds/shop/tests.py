# ruff: noqa: PT009
from datetime import timedelta

from django.test import TestCase

from hedgerow.django import get_actor
from hedgerow.django.testing import NodeTestCase, pass_time, run_queued_calls

from .actors import Hold
from .models import Order, Show


class HoldTests(TestCase):
    def test_unpaid_seats_are_free_after_ten_minutes(self) -> None:
        show = Show.objects.create(seats=5)
        self.client.post(f"/shows/{show.pk}/orders", {"seats": 2})
        pass_time(timedelta(minutes=9), run_activities=True)
        self.assertEqual(show.free_seats(), 3)
        pass_time(timedelta(minutes=1), run_activities=True)
        self.assertEqual(show.free_seats(), 5)

    def test_paid_seats_stay_taken(self) -> None:
        show = Show.objects.create(seats=5)
        order = self.client.post(f"/shows/{show.pk}/orders", {"seats": 2}).json()["order"]
        self.client.post(f"/orders/{order}/pay")
        pass_time(timedelta(hours=1), run_activities=True)
        self.assertEqual((Order.objects.get().status, show.free_seats()), ("paid", 3))


class WorkerTests(NodeTestCase):
    def test_a_late_payment_is_refused(self) -> None:
        show = Show.objects.create(seats=5)
        order = self.client.post(f"/shows/{show.pk}/orders", {"seats": 2}).json()["order"]
        run_queued_calls()
        self.node.ring_alarm(f"holds/{order}", Hold.expire)
        self.assertEqual(self.client.post(f"/orders/{order}/pay").status_code, 409)
        self.assertEqual(get_actor(Hold, order).state().status, "expired")

    def test_the_report_runs(self) -> None:
        self.assertEqual(self.node.run_schedule("sales-report").outcome, "ok")
