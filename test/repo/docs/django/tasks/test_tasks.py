"""Tests of the backend for Django's tasks, which run inside the shop's app."""
# ruff: noqa: PT009, PT027

import logging
import math
import sys
import uuid
from contextlib import contextmanager, nullcontext, suppress
from datetime import UTC, datetime, timedelta
from unittest import mock

from asgiref.sync import async_to_sync, sync_to_async
from django.core import checks
from django.core.exceptions import ImproperlyConfigured, SynchronousOnlyOperation
from django.db import transaction
from django.tasks import default_task_backend, signals, task
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist, TaskResultMismatch
from django.test import TestCase, override_settings
from django.utils import timezone
from protobuf.wkt import Timestamp

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow.django import cluster
from hedgerow.django.tasks import Backend
from hedgerow.django.tasks._lookup import _with_activity
from hedgerow.django.tasks._record import Call, Record
from hedgerow.django.tasks._task import find_task
from hedgerow.django.testing import NodeTestCase, expect_failures, pass_time, queued_calls, run_tasks

from . import tasks
from .models import Show
from .waits import status_of, until

logging.getLogger("hedgerow").addHandler(logging.NullHandler())


@contextmanager
def recording_signals():
    """Yields the signals' names, senders, statuses, and the errors that were being handled."""
    sent = []
    names = {getattr(signals, f"task_{name}"): name for name in ("enqueued", "started", "finished")}

    def record(signal, sender, task_result, **_):
        sent.append((names[signal], sender, task_result.status, type(sys.exception())))

    for signal in names:
        signal.connect(record)
    try:
        yield sent
    finally:
        for signal in names:
            signal.disconnect(record)


def backend_with(**options):
    return override_settings(TASKS={"default": {"BACKEND": "hedgerow.django.tasks.Backend", "OPTIONS": options}})


def unregistered():
    pass


class Rules:
    """What holds with and without a node. The rules share one test, since each node takes seconds to start."""

    def test_the_rules(self):
        for name in sorted(each for each in dir(self) if each.startswith("rule_")):
            tasks.runs.clear()
            tasks.gate.clear()
            with self.subTest(name):
                try:
                    getattr(self, name)()
                finally:
                    tasks.gate.set()

    def finish(self, result, expected=None):
        with self.failing(expected) if expected else nullcontext():
            run_tasks()
        result.refresh()
        return result

    def rule_a_result_has_all_that_django_promises(self):
        before, values = timezone.now(), ["größe\0\ud800", 2**70, math.inf, {"a": [None]}]
        result = tasks.echo.enqueue(*values, name=(1, b"x"))
        self.assertEqual((result.status, result.attempts, result.kwargs), ("READY", 0, {"name": [1, "x"]}))
        self.assertEqual((self.finish(result).status, result.attempts, result.errors), ("SUCCESSFUL", 1, []))
        self.assertEqual(result.return_value, [values, {"name": [1, "x"]}])
        times = [before, result.enqueued_at, result.started_at, result.last_attempted_at, result.finished_at]
        self.assertEqual(times, sorted(times))
        self.assertEqual(tasks.echo.get_result(result.id), result)
        self.assertRaises(TaskResultMismatch, tasks.fail.get_result, result.id)
        self.assertEqual(len(tasks.runs), 1)

    def rule_a_task_commits_with_its_transaction(self):
        with transaction.atomic():
            kept = tasks.echo.enqueue("kept")
            with suppress(KeyError), transaction.atomic():
                undone = tasks.echo.enqueue("savepoint")
                self.assertEqual(status_of(undone), "READY")
                raise KeyError
            self.assertEqual(status_of(kept), "READY")
            self.assertRaises(TaskResultDoesNotExist, undone.refresh)
        with suppress(KeyError), transaction.atomic():
            undone = tasks.echo.enqueue("rollback")
            raise KeyError
        self.assertRaises(TaskResultDoesNotExist, undone.refresh)
        self.assertEqual((self.finish(kept).status, tasks.runs), ("SUCCESSFUL", [("kept",)]))

    def rule_an_unknown_id_has_no_result(self):
        for id in ("", "7", "../x", "\0", "x" * 9_000, None, str(uuid.uuid4())):
            self.assertRaises(TaskResultDoesNotExist, default_task_backend.get_result, id)

    def rule_tasks_may_be_async_use_the_database_and_enqueue_others(self):
        self.finish(tasks.add_show.enqueue(5))
        result = self.finish(async_to_sync(tasks.count_shows.aenqueue)())
        self.assertEqual(async_to_sync(tasks.count_shows.aget_result)(result.id).return_value, Show.objects.count())
        second = self.finish(tasks.enqueue_another.enqueue()).return_value
        self.assertEqual(tasks.echo.get_result(second).return_value, [["second"], {}])

    def rule_a_blocking_call_in_an_event_loop_is_refused(self):
        result = self.finish(tasks.echo.enqueue())

        async def view():
            self.assertRaisesMessage(SynchronousOnlyOperation, "aget_result", result.refresh)
            self.assertRaisesMessage(SynchronousOnlyOperation, "aenqueue", tasks.echo.enqueue)

        async_to_sync(view)()

    def rule_a_final_failure_is_in_our_log_and_is_stored_without_secrets(self):
        text = "postgres://ann:s3/cr@t@db/x?token=s3cr&a=1 https://s3cr@host {'Authorization': 'Bearer s3cr'} http://h:80/a@b"
        with self.assertLogs("hedgerow", "ERROR") as log:
            result = self.finish(tasks.fail.enqueue(text), ValueError)
        self.assertIn(f"the task shop.tasks.fail ('tasks/{result.id}') has failed", log.output[0])
        masked = "postgres://ann:...@db/x?token=...&a=1 https://...@host {'Authorization': ...} http://h:80/a@b"
        self.assertEqual(result.errors[0].traceback.splitlines()[-1], f"ValueError: {masked}")

    def rule_an_error_fails_the_task_at_once_and_reaches_the_signal_and_the_log(self):
        with recording_signals() as sent, self.assertLogs("django.tasks", "ERROR") as log:
            result = self.finish(tasks.fail.enqueue(), ValueError)
        (error,) = result.errors
        self.assertEqual((result.status, error.exception_class, tasks.runs), ("FAILED", ValueError, ["no luck"]))
        self.assertTrue(error.traceback.endswith("ValueError: no luck\n"))
        self.assertIs(log.records[0].exc_info[0], ValueError)
        expected = [("enqueued", "READY", type(None)), ("started", "RUNNING", type(None))]
        expected += [("finished", "FAILED", ValueError)]
        self.assertCountEqual(sent, [(name, Backend, *rest) for name, *rest in expected])
        exiting = tasks.exit_process.enqueue()
        self.assertRaises(hedgerow.HandlerFailedError, run_tasks)
        self.assertEqual((status_of(exiting), exiting.errors[0].exception_class), ("FAILED", SystemExit))

    def rule_a_broken_receiver_changes_no_result(self):
        def receive(**_):
            raise KeyError

        for signal in (signals.task_started, signals.task_finished):
            signal.connect(receive)
        with self.assertLogs("django.dispatch", "ERROR"):
            result = self.finish(tasks.echo.enqueue())
        for signal in (signals.task_started, signals.task_finished):
            signal.disconnect(receive)
        self.assertEqual((result.status, len(tasks.runs)), ("SUCCESSFUL", 1))

    def rule_a_task_is_retried_as_often_as_it_declares_and_finishes_once(self):
        with recording_signals() as sent:
            result = self.finish(tasks.succeed_at.enqueue(3), ConnectionError)
        self.assertEqual((result.return_value, result.attempts), ([result.id, "RUNNING", 2], 3))
        self.assertCountEqual([each[0] for each in sent], ["enqueued", *["started"] * 3, "finished"])
        self.assertLessEqual(result.started_at, result.last_attempted_at)
        result = self.finish(tasks.succeed_at.enqueue(4), ConnectionError)
        last_lines = [each.traceback.splitlines()[-1] for each in result.errors]
        self.assertEqual((result.status, last_lines), ("FAILED", [f"ConnectionError: attempt {n}" for n in (1, 2, 3)]))
        result = self.finish(tasks.decline.enqueue())
        self.assertEqual(
            (result.status, [each.exception_class for each in result.errors]), ("FAILED", [hedgerow.Rejected])
        )

    def rule_values_beyond_the_limits_end_the_task_and_name_the_cause(self):
        for size, kind, text in [(None, TypeError, "return value is no JSON"), (50_000, ValueError, "has 50006 bytes")]:
            (error,) = self.finish(tasks.return_unfit.enqueue(size), kind).errors
            self.assertIn(text, error.traceback)
        self.assertEqual(tasks.runs, [None, 50_000])
        self.assertEqual(len(self.finish(tasks.return_unfit.enqueue(49_000)).return_value), 49_000)
        (error,) = self.finish(tasks.fail.enqueue("\1" * 7_000, 50), ValueError).errors
        self.assertIn("[…]", error.traceback)
        self.assertIn("in fail", error.traceback)

    def rule_an_async_task_is_canceled_at_its_timeout(self):
        (error,) = self.finish(tasks.hang_async.enqueue(), TimeoutError).errors
        self.assertIs(error.exception_class, TimeoutError)
        until(lambda: tasks.runs == ["canceled"])

    def rule_any_alias_and_name_of_a_queue_works(self):
        for backend, queue in [("default", "7 größe/µ"), ("default", "mail"), ("any", "made up"), ("any", "mail")]:
            result = self.finish(tasks.echo.using(backend=backend, queue_name=queue).enqueue())
            found = result.task.get_result(result.id)
            self.assertEqual((found.status, found.backend, found.task.queue_name), ("SUCCESSFUL", backend, queue))
        forgotten = tasks.echo.using(backend="forgetful").enqueue("forgotten")
        run_tasks()
        self.assertEqual(tasks.runs[-1], ("forgotten",))
        self.assertRaises(TaskResultDoesNotExist, forgotten.refresh)


class WithoutNode(Rules, TestCase):
    failing = staticmethod(expect_failures)

    async def test_the_helpers_refuse_an_event_loop_in_which_they_would_see_no_task(self):
        result = await tasks.echo.aenqueue()
        self.assertRaises(SynchronousOnlyOperation, run_tasks)
        self.assertRaises(SynchronousOnlyOperation, pass_time, 1)
        await sync_to_async(run_tasks)()
        await result.arefresh()
        self.assertEqual(result.status, "SUCCESSFUL")

    def test_the_backend_declares_its_features(self):
        features = ("defer", "async_task", "get_result", "priority")
        self.assertEqual([getattr(default_task_backend, f"supports_{each}") for each in features], [True] * 3 + [False])
        self.assertRaisesMessage(InvalidTask, "priority", tasks.echo.using, priority=1)
        self.assertRaisesMessage(InvalidTask, "'other' is not valid", tasks.echo.using, queue_name="other")

    def test_enqueue_refuses_what_no_worker_could_run(self):
        self.assertRaisesMessage(TypeError, "Unsupported type", tasks.echo.enqueue, Show())
        self.assertRaisesMessage(ValueError, "the limit is 49152", tasks.echo.enqueue, "é" * 25_000)
        self.assertRaisesMessage(TypeError, "do not fit shop.tasks.add_show", tasks.add_show.enqueue, 1, 2)
        self.assertRaisesMessage(InvalidTask, "is no task that a worker can import", task(unregistered).enqueue)
        self.assertRaisesMessage(InvalidTask, "ten years", tasks.echo.using(run_after=timedelta(days=4000)).enqueue)
        self.assertRaisesMessage(InvalidTask, "aware", tasks.echo.using, run_after=datetime(2030, 1, 1))
        self.assertRaisesMessage(InvalidTask, "retries is -1", task(retries=-1), unregistered)
        self.assertRaisesMessage(InvalidTask, "timeout is 90000", task(timeout=90_000), unregistered)
        self.assertEqual(queued_calls(), [])

    def test_a_stored_path_starts_no_program(self):
        with mock.patch.object(sys.modules["unittest.main"], "main") as program:
            self.assertRaises(InvalidTask, find_task, "unittest.__main__.main")
        program.assert_not_called()

    def test_a_task_that_has_returned_does_not_fail_with_the_step_that_stores_its_result(self):
        for outcome, status in [("", "FAILED"), ("result", "RUNNING")]:
            stopped = pb.ActivityStatus(phase="failed", attempts=1, start_time=Timestamp(), outcome=outcome)
            record = Record(Call("shop.tasks.echo", "default", "default", "[[],{}]", timezone.now()))
            self.assertEqual(_with_activity(record, stopped).status, status)

    def test_an_unexpected_failure_fails_the_test(self):
        tasks.fail.enqueue()
        self.assertRaisesMessage(hedgerow.HandlerFailedError, "the task shop.tasks.fail has failed", run_tasks)

    def test_a_deferred_task_runs_at_its_time(self):
        hour = timedelta(hours=1)
        results = [tasks.echo.using(run_after=each).enqueue() for each in (timezone.now() + hour, hour)]
        pass_time(timedelta(minutes=59))
        self.assertEqual([status_of(each) for each in results], ["READY"] * 2)
        pass_time(timedelta(minutes=2))
        self.assertEqual([status_of(each) for each in results], ["SUCCESSFUL"] * 2)
        self.assertEqual(
            self.finish(tasks.echo.using(run_after=datetime(1999, 1, 1, tzinfo=UTC)).enqueue()).attempts, 1
        )

    @override_settings(USE_TZ=False, TIME_ZONE="Asia/Tokyo")
    def test_without_time_zones_all_times_are_naive_and_local(self):
        due = timezone.now() + timedelta(hours=1)
        result = tasks.echo.using(run_after=due).enqueue()
        pass_time(timedelta(hours=2))
        found = tasks.echo.get_result(result.id)
        self.assertEqual(found.task.run_after, due)
        self.assertAlmostEqual(found.started_at, due, delta=timedelta(minutes=5))

    def test_pauses_double_and_many_large_errors_fit(self):
        result = tasks.fail_often.enqueue()
        with expect_failures(ValueError):
            pass_time(60 + 120 + 180 + 179)
            self.assertEqual((status_of(result), result.attempts), ("READY", 4))
            pass_time(timedelta(hours=3))
        self.assertEqual((status_of(result), result.attempts, len(result.errors)), ("FAILED", 41, 16))

    def test_a_result_expires(self):
        week, hour = tasks.echo.enqueue(), tasks.echo.using(backend="any").enqueue()
        pass_time(timedelta(days=6))
        self.assertEqual(status_of(week), "SUCCESSFUL")
        self.assertRaises(TaskResultDoesNotExist, hour.refresh)
        pass_time(timedelta(days=2))
        self.assertRaises(TaskResultDoesNotExist, week.refresh)

    def test_a_task_runs_soon_after_a_rollout_has_brought_it(self):
        result = tasks.echo.enqueue()
        with mock.patch.object(tasks, "echo", None), self.assertLogs("hedgerow", "WARNING"):
            pass_time(timedelta(seconds=80))
        pass_time(timedelta(seconds=15))
        self.assertEqual(status_of(result), "SUCCESSFUL")

    def test_a_task_waits_while_the_worker_lacks_it_or_its_parameter(self):
        for replacement in (None, tasks.decline):
            result = tasks.add_show.enqueue(3)
            with mock.patch.object(tasks, "add_show", replacement), self.assertLogs("hedgerow", "WARNING") as log:
                pass_time(timedelta(hours=1))
            self.assertIn("waits for another worker", log.output[0])
            self.assertEqual((status_of(result), result.attempts), ("READY", 0))
            pass_time(timedelta(minutes=5))
            self.assertEqual((status_of(result), result.attempts), ("SUCCESSFUL", 1))

    def test_the_system_check_finds_wrong_options(self):
        self.assertEqual(checks.run_checks(), [])
        wrong = {
            "has no key 'LIMIT'": {"LIMIT": 1},
            "is no dict": {"LIMITS": 4},
            "the unknown queue 'mail'": {"LIMITS": {"mail": 1}},
            '["default"] is 0': {"LIMITS": {"default": 0}},
            '["KEEP_RESULTS"] is str': {"KEEP_RESULTS": "7d"},
        }
        for text, options in wrong.items():
            with backend_with(**options):
                (error,) = checks.run_checks()
                self.assertEqual(error.id, "hedgerow.E002")
                self.assertIn(text, error.msg)
                self.assertRaises(ImproperlyConfigured, run_tasks)
        with self.modify_settings(INSTALLED_APPS={"remove": "hedgerow.django"}):
            self.assertEqual([each.id for each in default_task_backend.check()], ["hedgerow.E001"])


class WithNode(Rules, NodeTestCase):
    @contextmanager
    def failing(self, kind):
        with self.assertRaises(hedgerow.HandlerFailedError) as raised:
            yield
        self.assertIsInstance(raised.exception.__cause__, kind)

    def rule_a_result_never_vanishes_or_goes_back(self):
        order = ["READY", "RUNNING", "SUCCESSFUL"]
        for _ in range(5):
            seen = [(result := tasks.echo.enqueue()).status]
            while not result.is_finished:
                seen.append(status_of(result))
            self.assertEqual(seen, sorted(seen, key=order.index))

    def rule_a_queue_has_its_limit_and_a_running_task_shows(self):
        first = tasks.wait_at_gate.enqueue()
        until(lambda: status_of(first) == "RUNNING")
        self.assertEqual((first.attempts, first.finished_at), (1, None))
        self.assertRegex(first.worker_ids[0], r"/\d+$")
        self.assertIsNotNone(first.started_at)
        second, canceled = tasks.wait_at_gate.enqueue(), tasks.wait_at_gate.enqueue()
        until(lambda: cluster.inspect_actor(f"tasks/{second.id}").activities)
        (activity,) = until(lambda: cluster.inspect_actor(f"tasks/{canceled.id}").activities)
        with recording_signals() as sent:
            cluster.cancel_activity(f"tasks/{canceled.id}", activity.id)
            until(lambda: status_of(canceled) == "FAILED")
        self.assertEqual(activity.name, "mail")
        self.assertIn(("finished", Backend, "FAILED", RuntimeError), sent)
        other = tasks.echo.enqueue()
        until(lambda: status_of(other) == "SUCCESSFUL")
        self.assertEqual(status_of(second), "READY")
        tasks.gate.set()
        self.assertEqual(self.finish(second).status, "SUCCESSFUL")

    def rule_a_task_fails_at_its_timeout_and_its_thread_keeps_its_place(self):
        with recording_signals() as sent:
            result = tasks.hang.enqueue()
            until(lambda: status_of(result) == "FAILED")
            waiting = tasks.echo.using(queue_name="mail").enqueue()
            until(lambda: cluster.inspect_actor(f"tasks/{waiting.id}").activities)
            other = tasks.echo.enqueue()
            until(lambda: status_of(other) == "SUCCESSFUL")
            self.assertEqual(status_of(waiting), "READY")
            tasks.gate.set()
            self.assertEqual((self.finish(waiting, TimeoutError).status, status_of(result)), ("SUCCESSFUL", "FAILED"))
        ends = [each[2:] for each in sent if each[0] == "finished"]
        self.assertEqual(ends, [("FAILED", TimeoutError), *[("SUCCESSFUL", type(None))] * 2])
        self.assertIn("Its thread was at", result.errors[0].traceback)

    def rule_each_task_has_its_connection_as_a_request_does(self):
        processes = {self.finish(tasks.database_process.enqueue()).return_value for _ in range(3)}
        self.assertEqual(len(processes), 3)

    def rule_a_deferred_task_waits_and_an_expired_one_leaves_no_key(self):
        result = tasks.echo.using(run_after=timedelta(days=1)).enqueue()
        key = f"tasks/{result.id}"
        self.assertEqual(self.finish(result).status, "READY")
        self.node.ring_alarm(key, "start")
        self.assertEqual(self.finish(result).status, "SUCCESSFUL")
        self.node.ring_alarm(key, "expire")
        self.assertRaises(TaskResultDoesNotExist, result.refresh)
        info = cluster.inspect_actor(key)
        self.assertEqual((info.state, info.alarms, info.activities, info.queued_calls), (None, [], [], []))
