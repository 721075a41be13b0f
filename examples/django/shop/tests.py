# ruff: noqa: PT009
from datetime import timedelta
from unittest import mock

from django.contrib.auth.models import User
from django.core import mail
from django.test import TestCase

from hedgerow.django.testing import NodeTestCase, expect_failures, pass_time, run_tasks

from .models import Order, Show


class OrderTests(TestCase):
    def setUp(self) -> None:
        self.show = Show.objects.create(seats=5)
        self.order = self.client.post(f"/shows/{self.show.pk}/orders", {"seats": 2}).json()["order"]
        self.charge = self.enterContext(mock.patch("shop.provider.charge"))

    def pay(self) -> str:
        return str(self.client.post(f"/orders/{self.order}/pay").json()["status"])

    def test_an_unpaid_order_expires(self) -> None:
        pass_time(timedelta(minutes=9))
        self.assertEqual(self.show.free_seats(), 3)
        pass_time(timedelta(minutes=1))
        self.assertEqual((self.pay(), self.show.free_seats()), ("expired", 5))

    def test_a_failed_charge_is_retried(self) -> None:
        self.charge.side_effect = [ConnectionError, True]
        self.pay()
        with expect_failures(ConnectionError):
            pass_time(timedelta(minutes=1))
        self.assertEqual(Order.objects.get().status, "paid")

    def test_a_second_click_charges_nothing(self) -> None:
        self.assertEqual([self.pay(), self.pay()], ["charging", "charging"])
        run_tasks()
        self.assertEqual((self.pay(), self.charge.call_count), ("paid", 1))

    def test_a_declined_card_frees_the_seats(self) -> None:
        self.charge.return_value = False
        self.pay()
        run_tasks()
        self.assertEqual((self.pay(), self.show.free_seats()), ("declined", 5))

    def test_support_retries_a_charge_that_has_outlasted_the_deadline(self) -> None:
        self.charge.side_effect = ConnectionError("the provider is down")
        self.pay()
        with expect_failures(ConnectionError):
            pass_time(timedelta(hours=1))
        self.client.force_login(User.objects.create_superuser("support"))
        self.assertContains(self.client.get("/admin/shop/order/?status=charging"), "the provider is down")

        self.charge.side_effect = None
        self.client.post("/admin/shop/order/", {"action": "retry_charges", "_selected_action": self.order})
        run_tasks()
        self.assertEqual(Order.objects.get().status, "paid")
        self.assertEqual(self.charge.call_args_list, 7 * [mock.call(2, idempotency_key=f"order-{self.order}")])


class WishlistTests(TestCase):
    def test_each_wish_postpones_the_reminder(self) -> None:
        self.client.force_login(User.objects.create_user("ann", "ann@example.com"))
        for show in 1, 2:
            self.client.post(f"/shows/{show}/wish")
            pass_time(timedelta(hours=23), run_activities=True)
        self.assertEqual(mail.outbox, [])
        pass_time(timedelta(hours=1), run_activities=True)
        self.assertEqual([each.body for each in mail.outbox], ["2 shows are waiting."])


class WorkerTests(NodeTestCase):
    def test_the_report_runs(self) -> None:
        self.assertEqual(self.node.run_schedule("sales-report").outcome, "ok")
