"""A test fails where production would, and has one clock. These tests run inside the app `shop`."""
# ruff: noqa: PT009, PT027

import asyncio
import unittest
from datetime import UTC, datetime, timedelta

from asgiref.sync import async_to_sync, sync_to_async
from django.core.exceptions import SynchronousOnlyOperation
from django.test import SimpleTestCase, TestCase, override_settings
from django.utils import translation
from django.utils.safestring import mark_safe
from django.utils.timezone import now
from django.utils.translation import gettext_lazy

import hedgerow
from hedgerow.django import aget_actor, aqueue_call, cluster, get_actor, queue_call
from hedgerow.django.testing import (
    NodeTestCase,
    expect_failures,
    offline_actor,
    pass_time,
    queued_calls,
    run_queued_calls,
)

from .jobs import Counter, Level, Probe, Size, Values, outages

DAY = timedelta(days=1)


def events(id=1):
    return get_actor(Probe, id).state().events


class Rules:
    """What holds with and without a node. Each test has several parts, since a node takes a second to start."""

    def setUp(self):
        outages.clear()

    def test_due_work_runs_and_its_failure_is_raised(self):
        queue_call(Probe, 1, Probe.begin_relay)
        run_queued_calls(run_activities=True)
        self.assertEqual(events(), ["ordered", "charged"])

        outages.append(hedgerow.Rejected("declined"))
        queue_call(Probe, 2, Probe.order)
        run_queued_calls(run_activities=True)
        self.assertEqual(events(2), ["ordered", "declined"])

        outages.extend([NameError("a typo")] * 100)
        queue_call(Probe, 3, Probe.order)
        with self.assertRaisesRegex(hedgerow.HandlerFailedError, "activity charge of 'probes/3'.*a typo"):
            run_queued_calls(run_activities=True)
        queue_call(Probe, 4, Probe.remind, 0)
        with self.assertRaisesRegex(hedgerow.HandlerFailedError, "alarm ring of 'probes/4'.*a typo"):
            run_queued_calls()

    def test_limits_hold_and_django_s_values_work(self):
        for id, text, limit in (1, "x" * 70_000, "65536"), ("x" * 894, "", "900"), ("a\0", "", "NUL"):
            with self.assertRaisesRegex(ValueError, limit):
                queue_call(Probe, id, Probe.note, text)
        largest = "x" * (65_536 - len(hedgerow.queued_call(Probe, "1", Probe.note, "").message))
        with self.assertRaises(hedgerow.TooLargeError):
            get_actor(Probe, "x" * 4081).call(Probe.note, "")
        get_actor(Probe, "x" * 4080).call(Probe.note, "")

        lazy = gettext_lazy("Yes")
        values = Values(lazy, Level.HIGH, Size.SMALL, "s", {lazy: [lazy, Size.SMALL, Level.HIGH, mark_safe("<b>")]})
        with self.assertNoLogs("hedgerow"):
            with translation.override("de"):
                queue_call(Probe, Size.SMALL, Probe.keep, values, lazy)
            run_queued_calls()
            self.assertEqual(get_actor(Probe, lazy).call(Probe.keep, Values(), Size.SMALL), ["No", "s"])
        kept = Values("Ja", 3, "s", Size.SMALL, {"Ja": ["Ja", "s", 3, "<b>"]})
        self.assertEqual(get_actor(Probe, "s").state(), Probe(["Ja", "Yes", "s"], [], kept))
        with self.assertRaises(hedgerow.RejectedError) as caught:
            get_actor(Probe, 1).call(Probe.refuse)
        self.assertEqual((caught.exception.rejection.code, caught.exception.rejection.text), ("s", "No"))
        with self.assertRaisesRegex(TypeError, "the field 'size'"):
            queue_call(Probe, 1, Probe.keep, Values(size="xl"), None)
        queue_call(Probe, "x" * 893, Probe.note, largest)

    def test_async_code_has_its_own_calls(self):
        handle = get_actor(Counter, 1)

        async def view():
            for blocking in (
                lambda: get_actor(Counter, 1).call(Counter.add, 1),
                lambda: handle.with_id("a").call(Counter.add, 1),
                lambda: cluster.actor(Counter, "1").state(),
                lambda: cluster.get("a"),
                lambda: queue_call(Counter, 1, Counter.add, 1),
            ):
                with self.assertRaisesRegex(SynchronousOnlyOperation, "aget_actor"):
                    blocking()
            counter = aget_actor(Counter, 1)
            self.assertIsNone(await counter.find_state())
            await asyncio.gather(*(counter.with_id(id).call(Counter.add, 1) for id in "aab"))
            self.assertEqual(await sync_to_async(handle.call)(Counter.add, 2), 4)
            with self.assertRaises(hedgerow.RejectedError):
                await counter.call(Counter.add, -1)
            await aqueue_call(Counter, 1, Counter.add, amount=3)

        async_to_sync(view)()
        run_queued_calls()
        self.assertEqual(async_to_sync(aget_actor(Counter, 1).state)().amounts, [1, 1, 2, 3])  # on another loop


class RealTests(Rules, NodeTestCase):
    pass


class PlainTests(Rules, TestCase):
    def test_an_expected_failure_is_retried(self):
        outages.extend([ConnectionError()] * 3)
        get_actor(Probe, 1).call(Probe.order)
        with expect_failures(ConnectionError) as failures:
            pass_time(6, run_activities=True)
            self.assertEqual(events(), ["ordered"])
            pass_time(1, run_activities=True)
        self.assertEqual((len(failures), events()), (3, ["ordered", "charged"]))

    def test_a_queued_call_that_fails_as_expected_holds_up_later_ones(self):
        outages.extend([ConnectionError()] * 2)
        for id, event in (1, "first"), (1, "second"):
            queue_call(Probe, id, Probe.note, event)
        with expect_failures():
            pass_time(2)
        self.assertEqual((events(), len(queued_calls())), ([], 2))
        pass_time(1)
        self.assertEqual(events(), ["first", "second"])

    def test_another_failure_or_none_fails_the_block(self):
        with self.assertRaisesRegex(AssertionError, "nothing has failed"), expect_failures():
            pass_time(1)
        outages.append(NameError())
        get_actor(Probe, 1).call(Probe.remind, 1)
        with self.assertRaises(hedgerow.HandlerFailedError) as caught, expect_failures(ConnectionError):
            pass_time(DAY)
        self.assertIsInstance(caught.exception.__cause__, NameError)

    def test_time_passes_for_django_too(self):
        deadline = now() + DAY
        queue_call(Probe, 1, Probe.remind, deadline)
        queue_call(Probe, 2, Probe.remind, DAY.total_seconds())
        pass_time(DAY)
        step_time, alarm_now = get_actor(Probe, 1).state().times
        self.assertTrue(deadline <= step_time <= alarm_now <= now() < deadline + DAY / 24)
        self.assertEqual(len(get_actor(Probe, 2).state().times), 2)

        get_actor(Probe, 3).call(Probe.remind, DAY.total_seconds())
        offline_actor(Probe, 3).ring_alarm()
        self.assertGreaterEqual(now(), deadline + DAY)
        with override_settings(USE_TZ=False):
            self.assertEqual(round((now() - datetime.now()) / DAY), 2)

    def test_each_test_begins_at_the_real_time(self):
        self.assertLessEqual(now(), datetime.now(UTC))
        pass_time(DAY)

    test_and_so_does_the_next = test_each_test_begins_at_the_real_time


class OtherTests(unittest.TestCase):
    def test_a_failure_that_no_call_raises_fails_the_test_at_its_end(self):
        class Inner(SimpleTestCase):
            def test(self):
                outages[:] = [NameError("a typo")]
                get_actor(Probe, 1).call(Probe.remind, 0)
                get_actor(Probe, 1).call(Probe.note, "after the alarm")

        Inner("test").run(result := unittest.TestResult())
        self.assertRegex(result.errors[0][1], "alarm ring of 'probes/1' has failed .*a typo")

    def test_a_test_that_is_not_django_s_reaches_no_cluster(self):
        self.assertEqual(get_actor(Counter, 1).call(Counter.add, 1), 1)


get_actor(Counter, 1, timeout=1).state()  # nor does the import of the tests
