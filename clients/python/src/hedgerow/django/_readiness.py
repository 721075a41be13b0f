"""What a worker needs before it counts as ready, and the listener of its readiness probe."""

import socket
import sys
import threading
import time
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

from django.core.management.base import CommandError
from django.db import OperationalError, connections

from .._actors.inbox_check import find_inbox_problem
from .._attach.sigterm import handling_sigterm
from .._cluster import Cluster, connect
from .._errors import HedgerowError, StoppedError, UnauthenticatedError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.service import Service
from ._declarations import schedules
from ._settings import read_settings

_START_WAIT = 60
"""Seconds, as for the first attachment. The database and the nodes may start beside the worker."""
_RETRY_PAUSE = 1


def wait_for_database(warn: Callable[[str], None]) -> None:
    """A worker that cannot log in must take no work, since it would fail all of it. Raises `OperationalError`."""
    connection = connections[read_settings().database]
    if connection.vendor != "postgresql":
        return
    deadline, warned = time.monotonic() + _START_WAIT, ""
    with handling_sigterm(sys.exit), closing(connection):
        while True:
            try:
                connection.ensure_connection()
                return
            except OperationalError as error:
                if time.monotonic() > deadline:
                    raise
                if warned != (warned := str(error)):
                    warn(f"the worker waits for the database {connection.alias!r}: {error}")
            time.sleep(_RETRY_PAUSE)


def require_inbox(prefix: str, warn: Callable[[str], None]) -> None:
    """Raises unless the nodes read this database's inbox. In another one a task would miss its rows, and succeed."""
    found = read_settings()
    connection = connections[found.database]
    if connection.vendor != "postgresql":
        return
    deadline, warned = time.monotonic() + _START_WAIT, ""
    with handling_sigterm(sys.exit), connect(found.addresses, **found.client_options) as client:
        while True:
            try:
                with closing(connection), connection.cursor() as cursor:
                    problem = find_inbox_problem(client, cursor, found.schema, [prefix])
                break
            except HedgerowError as error:
                if isinstance(error, UnauthenticatedError) or time.monotonic() > deadline:
                    raise
                if warned != (warned := error.code):
                    warn(f"the worker is not ready: {error}")
            time.sleep(_RETRY_PAUSE)
    if problem is not None:
        raise CommandError(f"the worker takes no tasks, since {problem}; or correct DATABASES")


def wait_for_nodes(client: Cluster, warn: Callable[[str], None]) -> None:
    """Waits until the nodes accept the token for all cron jobs. Jobs and locks alone would retry in the background."""
    warned = ""
    while True:
        try:
            client._read(Service.status, pb.StatusRequest(), None)
            for name in schedules:
                client.runs(name)
            return
        except StoppedError, UnauthenticatedError:
            raise
        except HedgerowError as error:
            if warned != (warned := error.code):
                warn(f"the worker is not ready: {error}")
        time.sleep(_RETRY_PAUSE)


def parse_address(text: str) -> tuple[str, int]:
    """Raises ValueError."""
    host, colon, port = text.rpartition(":")
    if not (colon and port.isdecimal() and 0 < int(port) < 2**16):
        raise ValueError(f"--ready-addr is {text!r}: give HOST:PORT, or :PORT for all addresses")
    return host.strip("[]"), int(port)


@contextmanager
def serving_probe(address: tuple[str, int]) -> Generator[threading.Event]:
    """Responds to each GET with 503, and with 200 once the event is set. Raises OSError if it cannot listen."""
    ready = threading.Event()

    class Probe(BaseHTTPRequestHandler):
        timeout = 5

        def do_GET(self) -> None:
            self.send_response_only(HTTPStatus.OK if ready.is_set() else HTTPStatus.SERVICE_UNAVAILABLE)
            self.end_headers()

        def log_message(self, format: str, *args: object) -> None:
            """Probes would flood the worker's log."""

    is_dual = not address[0] and socket.has_dualstack_ipv6()
    family = socket.AF_INET6 if is_dual or ":" in address[0] else socket.AF_INET
    with ThreadingTCPServer(address, Probe, bind_and_activate=False) as server:
        server.socket.close()
        server.socket = socket.create_server(address, family=family, dualstack_ipv6=is_dual)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, name="hedgerow-probe", daemon=True).start()
        try:
            yield ready
        finally:
            server.shutdown()
