"""Tests of the app's test helpers, which run inside the example's app `shop`."""
# ruff: noqa: PT009, PT027

import uuid
from contextlib import suppress
from datetime import timedelta
from unittest import mock

from django.core import mail
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.test import TestCase, TransactionTestCase

import hedgerow
from hedgerow.django import cluster, get_actor, queue_call, queue_call_using
from hedgerow.django.testing import NodeTestCase, offline_actor, pass_time, queued_calls, run_queued_calls

from .actors import Hold
from .jobs import Counter, report_sales
from .models import Show


def keys():
    return [call.key for call in queued_calls()]


class Rules:
    """What holds with and without a node."""

    def test_a_rolled_back_call_never_runs(self):
        with transaction.atomic():
            queue_call(Counter, 1, Counter.add, 1)
            with suppress(KeyError), transaction.atomic():
                queue_call(Counter, 1, Counter.add, 10)
                raise KeyError
            queue_call(Counter, 1, Counter.add, amount=100)
        with suppress(KeyError), transaction.atomic():
            queue_call(Counter, 1, Counter.add, 1000)
            raise KeyError
        run_queued_calls()
        self.assertEqual(get_actor(Counter, 1).state().amounts, [1, 100])
        self.assertEqual(queued_calls(), [])

    def test_another_alias_has_its_own_transaction(self):
        with suppress(KeyError), transaction.atomic("other"):
            queue_call_using("other", Counter, 1, Counter.add, 1)
            queue_call(Counter, 1, Counter.add, 2)
            raise KeyError
        queue_call_using("other", Counter, 1, Counter.add, 3)
        run_queued_calls()
        self.assertEqual(get_actor(Counter, 1).state().amounts, [2, 3])

    def test_an_id_may_be_a_uuid_but_not_none(self):
        id = uuid.uuid4()
        queue_call(Counter, id, Counter.add, 1)
        run_queued_calls()
        self.assertEqual(cluster.actor(Counter, str(id)).state().amounts, [1])
        for wrong in None, True, Show():
            with self.assertRaisesRegex(TypeError, "pass a str, int or UUID"):
                queue_call(Counter, wrong, Counter.add, 1)

    def test_a_rejected_call_fails_the_test(self):
        queue_call(Counter, 1, Counter.add, -1)
        with self.assertRaisesRegex(Exception, "negative"):
            run_queued_calls()

    def test_an_actor_may_queue_calls_and_call_others(self):
        queue_call(Counter, 1, Counter.pass_on, 5)
        run_queued_calls()
        self.assertEqual([get_actor(Counter, id).state().amounts for id in (2, 3)], [[5], [5]])

    def test_each_test_begins_without_actors(self):
        self.assertIsNone(get_actor(Counter, 1).find_state())
        self.assertEqual(get_actor(Counter, 1).call(Counter.add, 7), 7)

    test_and_so_does_the_next = test_each_test_begins_without_actors


class PlainTests(Rules, TestCase):
    databases = "__all__"

    def test_calls_are_listed_in_order_until_they_run(self):
        queue_call(Counter, 2, Counter.add, 1)
        mail.outbox = []
        with self.captureOnCommitCallbacks(execute=True):
            queue_call(Counter, 1, Counter.add, 1)
        self.assertEqual(queued_calls(), [hedgerow.queued_call(Counter, id, Counter.add, 1) for id in "21"])
        self.assertIsNone(get_actor(Counter, 2).find_state())

    def test_alarms_of_all_actors_fire_in_the_order_of_their_times(self):
        for id, hours in (1, 3), (2, 1), (3, 2):
            queue_call(Counter, id, Counter.add_show_in, hours)
        pass_time(timedelta(hours=2))
        self.assertEqual([show.seats for show in Show.objects.order_by("pk")], [2, 3])
        pass_time(timedelta(hours=1))
        self.assertEqual(Show.objects.count(), 3)

    def test_an_activity_waits_until_the_test_ends_it(self):
        get_actor(Hold, 7).call(Hold.pay)
        pass_time(timedelta(hours=1))
        hold = offline_actor(Hold, 7)
        self.assertEqual([(each.name, each.input) for each in hold.activities], [("save", "paid")])
        hold.finish_activity(Hold.save)
        self.assertEqual(hold.activities, [])

    def test_a_job_leaves_the_connection_open(self):
        report_sales(mock.Mock())
        self.assertEqual(Show.objects.count(), 0)

    def test_the_command_starts_no_worker(self):
        with self.assertRaisesRegex(CommandError, "NodeTestCase"):
            call_command("hedgerow", "worker")

    def test_other_calls_name_the_fix_and_can_be_mocked(self):
        with self.assertRaisesRegex(hedgerow.NotSupportedError, "NodeTestCase"):
            cluster.put("a", "b")
        with mock.patch.object(cluster, "get", return_value=None):
            self.assertIsNone(cluster.get("a"))


class TestDataTests(TestCase):
    @classmethod
    def setUpTestData(cls):
        queue_call(Hold, 9, Hold.start)

    def test_each_test_has_the_calls_of_the_test_data(self):
        self.assertEqual(keys(), ["holds/9"])
        run_queued_calls()
        self.assertEqual(keys(), [])

    test_and_so_has_the_next = test_each_test_has_the_calls_of_the_test_data


class CommittingTests(Rules, TransactionTestCase):
    databases = "__all__"
    reset_sequences = True


class RealTests(Rules, NodeTestCase):
    databases = "__all__"
    reset_sequences = True

    def setUp(self):
        cluster.put("set", "up")

    def test_time_cannot_pass(self):
        with self.assertRaisesRegex(RuntimeError, "ring_alarm"):
            pass_time(1)

    def test_an_open_transaction_has_its_call(self):
        with transaction.atomic():
            queue_call(Counter, 1, Counter.add, 1)
            self.assertEqual(keys(), ["counters/1"])
        self.assertEqual(connection.settings_dict["NAME"][:5], "test_")
