"""No code of a program, such as a log handler, can block or end the client's loop."""

import asyncio
import contextvars
import logging
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NoReturn

import pytest
from attached import attach, attach_node, until_owned
from nodes import LEASE, LONG, Node, connect, connect_async, program, raises, until

from hedgerow._runtime import log_queue


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with attach_node(tmp_path_factory.mktemp("server")) as node:
        yield node


@contextmanager
def handling(emit: Callable[[logging.LogRecord], object], name: str = "hedgerow") -> Iterator[None]:
    class Handler(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            emit(record)

    logging.getLogger(name).addHandler(handler := Handler())
    try:
        yield
    finally:
        logging.getLogger(name).removeHandler(handler)


def fail(*_: object) -> None:
    raise KeyError("no ink")


DJANGO = """
import dataclasses, django, hedgerow, logging, sys
from django.conf import settings
address, database, mail_port, lease = sys.argv[1:]
settings.configure(
    INSTALLED_APPS=["hedgerow.django"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": database}},
    MAILERS={"default": {"OPTIONS": {"host": "127.0.0.1", "port": int(mail_port)}}},
    ADMINS=["admin@example.com"],
    SECRET_KEY="secret",
)
django.setup()
from django.db import connection, models
from django.utils.log import AdminEmailHandler
from hedgerow.django._worker import running_worker

class Line(models.Model):
    text = models.TextField()
    class Meta:
        app_label = "hedgerow"
with connection.schema_editor() as editor:
    editor.create_model(Line)
class DatabaseHandler(logging.Handler):
    def emit(self, record):
        Line.objects.create(text=record.getMessage())
logging.root.addHandler(DatabaseHandler())
logging.root.addHandler(mail := AdminEmailHandler())
mail.setLevel(logging.ERROR)

@hedgerow.actor("printers/")
@dataclasses.dataclass
class Printer:
    @hedgerow.method
    def print(self, step: hedgerow.Step) -> None:
        raise KeyError("no ink")
    @hedgerow.method
    def ping(self, step: hedgerow.Step) -> None: ...

worker = running_worker(address, {"printers/": Printer}, timeout=60)
with worker as client, client.lock("mail", lease=int(lease)) as held:
    printer = client.actor(Printer, "1")
    try:
        printer.call(Printer.print)
    except hedgerow.HedgerowError as error:
        print(error.code)
    print("lost:", held.lost.wait(1.1 * int(lease)))
    printer.call(Printer.ping)
    print(*Line.objects.values_list("text", flat=True))
"""


def test_a_handler_with_the_orm_and_a_mail_that_outlasts_the_lease_do_not_stop_a_django_worker(tmp_path: Path) -> None:
    flags = ("--workers", "--state-prefix", "printers/", "--lease", f"{LEASE}s")
    with Node(tmp_path, *flags) as node, socket.create_server(("127.0.0.1", 0)) as silent_mail_server:
        arguments = (node.url, str(tmp_path / "log.db"), str(silent_mail_server.getsockname()[1]), str(LEASE))
        with program(sys.executable, DJANGO, *arguments) as worker:
            assert worker.readline() == "handler_failed\n"
            silent_mail_server.settimeout(LONG)
            with silent_mail_server.accept()[0]:
                assert worker.readline() == "lost: False\n"
                assert worker.readline() == "Printer.print of 'printers/1' failed\n"
            assert worker.end()[0] == 0


def test_a_blocked_log_handler_does_not_block_the_loop_of_asyncio_and_close_waits_for_it(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(log_queue, "_CLOSE_TIMEOUT", LONG)
    began, may_return, handled = threading.Event(), threading.Event(), list[bool]()

    def emit(_: logging.LogRecord) -> None:
        began.set()
        is_released = may_return.wait(LEASE)
        time.sleep(0.3)
        handled.append(is_released)

    async def main() -> None:
        async with connect_async(node.url) as cluster:
            await cluster.while_locked("slow-log", fail, lease=LONG)
            await asyncio.to_thread(began.wait)
            await cluster.get("slow-log")
            may_return.set()

    with handling(emit):
        asyncio.run(main())
        assert handled[:1] == [True]


def test_a_log_handler_that_exits_ends_nothing_and_its_record_goes_to_stderr(
    server: Node, capsys: pytest.CaptureFixture[str]
) -> None:
    with handling(sys.exit), attach(server.url, on_broadcast=fail) as client:  # type: ignore[arg-type]
        for _ in range(2):
            assert [reply.error_code for reply in client.broadcast("x")] == ["handler_failed"]
        until(lambda: not log_queue._records)
    assert capsys.readouterr().err.count("hedgerow: on_broadcast failed") == 2


def test_the_records_of_libraries_leave_the_loop_too(node: Node, caplog: pytest.LogCaptureFixture) -> None:
    loops = list[object]()
    caplog.set_level(logging.DEBUG, "pyqwest")
    with handling(lambda _: loops.append(asyncio._get_running_loop()), "pyqwest"), connect(node.url) as cluster:
        with cluster.lock("libraries", lease=LONG):
            until(lambda: loops)
        assert set(loops) == {None}


def test_a_record_factory_runs_beside_the_loop_and_its_error_loses_no_record(
    capsys: pytest.CaptureFixture[str],
) -> None:
    loops, handled = set[object](), list[tuple[str, str, str | None]]()
    default_factory = logging.getLogRecordFactory()

    def make_record(*arguments: Any) -> logging.LogRecord:
        record = default_factory(*arguments)
        if record.name == "hedgerow":
            loops.add(asyncio._get_running_loop())
            record.user = {"first": "ann"}[record.msg]
        return record

    def emit(record: Any) -> None:
        handled.append((record.getMessage(), record.user, record.threadName))

    async def main() -> None:
        log_queue.protect_loop(asyncio.get_running_loop())
        logging.getLogger("hedgerow").warning("first")
        logging.getLogger("hedgerow").warning("second")

    logging.setLogRecordFactory(make_record)
    try:
        with handling(emit):
            asyncio.run(main())
            until(lambda: not log_queue._records)
    finally:
        logging.setLogRecordFactory(default_factory)
    assert (loops, handled) == ({None}, [("first", "ann", threading.current_thread().name)])
    assert "hedgerow: second" in capsys.readouterr().err


def test_a_failure_is_read_on_its_thread_and_logged_in_its_context(server: Node) -> None:
    tag, tags, loops = contextvars.ContextVar("tag", default=""), set[str](), set[object]()

    class QueryingError(Exception):
        def __str__(self) -> str:
            loops.add(asyncio._get_running_loop())
            return "a row"

    class LazyReply:
        def __getattribute__(self, name: str) -> Any:
            loops.add(asyncio._get_running_loop())
            return super().__getattribute__(name)

    def raise_with(name: str) -> NoReturn:
        tag.set(name)
        raise QueryingError

    def on_key(data: bytes, _: object) -> object:
        return LazyReply() if data else raise_with("handler")

    with handling(lambda _: tags.add(tag.get())), attach(server.url, on_key=on_key) as client:
        until_owned(client, "a")
        with raises("handler_failed", "QueryingError: a row"):
            client.send_to_owner("a", "")
        with raises("handler_failed", "bad reply"):
            client.send_to_owner("a", "lazy")
        client.schedule("querying", "0 0 1 1 *", lambda _: raise_with("job"))
        client.run_schedule("querying")
        until(lambda: [run.error for run in client.runs("querying")] == ["QueryingError: a row"])
        until(lambda: {"handler", "job"} <= tags)
    assert loops == {None}


def test_records_above_the_limit_are_dropped_and_counted(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_queue, "_MAX_RECORDS", 3)
    began, may_return, lines = threading.Event(), threading.Event(), list[str]()

    def emit(record: logging.LogRecord) -> None:
        began.set()
        may_return.wait(LEASE)
        lines.append(record.getMessage().partition(",")[0])

    with handling(emit), connect(node.url) as cluster:
        for number in range(10):
            cluster._loop.run_function(lambda: logging.getLogger("hedgerow").warning("%d", number))  # noqa: B023
            began.wait()
        may_return.set()
        until(lambda: len(lines) >= 4)
    assert lines == ["0", "7 log records were dropped", "1", "2"]


@pytest.mark.parametrize(("seconds", "printed"), [(0.2, "handled: the last words"), (LONG, "hedgerow: the last words")])
def test_the_end_of_a_program_waits_for_its_records_and_prints_late_ones(seconds: float, printed: str) -> None:
    source = f"""
import asyncio, logging, time
from hedgerow._runtime import log_queue
log_queue.flush_log.__defaults__ = ({1 if seconds == LONG else LONG},)
class Slow(logging.Handler):
    def emit(self, record):
        time.sleep({seconds})
        print("handled:", record.getMessage())
logging.root.addHandler(Slow())
async def main():
    log_queue.protect_loop(asyncio.get_running_loop())
    logging.getLogger("hedgerow").error("the last words")
asyncio.run(main())
"""
    with program(sys.executable, source) as child:
        assert child.end() == (0, f"{printed}\n")


def test_a_slow_call_of_the_token_function_delays_only_its_own_attempt(server: Node) -> None:
    must_block, is_blocked, may_return, loops = threading.Lock(), threading.Event(), threading.Event(), set[object]()

    def token() -> str:
        loops.add(asyncio._get_running_loop())
        if threading.current_thread() is not threading.main_thread() and is_armed and must_block.acquire(False):
            is_blocked.set()
            may_return.wait(LEASE)
            is_blocked.clear()
        return "token"

    is_armed = False
    client = attach(server.url, token=token, on_key=lambda data, _: data)
    with client, client.lock("slow-token", lease=LEASE), client.subscribe("slow-token") as messages:
        owned = until_owned(client, "a")
        is_armed = True
        assert is_blocked.wait(LONG)  # a renewal
        client.publish("slow-token", "x")
        assert next(messages).data == b"x"
        assert client.send_to_owner("a", "y") == b"y"
        assert is_blocked.is_set()
        assert not owned.lost.is_set()
        may_return.set()
    assert loops == {None}


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param("client._loop._loop.call_soon_threadsafe(sys.exit)", id="loop"),
        pytest.param("client._async._process.roles = lambda: 1 / 0", id="renewals"),
    ],
)
def test_a_client_whose_loop_dies_ends_its_process(server: Node, fault: str) -> None:
    source = f"""
import sys, time, hedgerow
client = hedgerow.attach(sys.argv[1], on_broadcast=print, timeout=600)
{fault}
time.sleep(30)
"""
    with program(sys.executable, source, server.url) as child:
        status, output = child.end()
    assert (status, output.partition(",")[0]) == (1, "hedgerow: the client's loop has died")


TRACED = """
import hedgerow, sys, threading
from opentelemetry import trace

class HangingTracer(trace.NoOpTracer):
    def start_span(self, *args, **options):
        if threading.current_thread() is not threading.main_thread():
            threading.Event().wait()  # as a span processor whose collector is silent
        return super().start_span(*args, **options)
class Provider(trace.TracerProvider):
    def get_tracer(self, *args, **options):
        return HangingTracer()
trace.set_tracer_provider(Provider())

address, lease = sys.argv[1], int(sys.argv[2])
with hedgerow.connect(address) as client, client.lock("traced", lease=lease, timeout=30) as held:
    print("lost:", held.lost.wait(1.1 * lease))
"""


def test_a_tracer_that_hangs_costs_no_lock(node: Node) -> None:
    with program(sys.executable, TRACED, node.url, str(LEASE)) as traced:
        assert traced.readline() == "lost: False\n"
        assert traced.end()[0] == 0
