"""`manage.py hedgerow worker`, `dev` and `fields`."""

import subprocess
import threading
from collections.abc import Generator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import Any
from urllib.parse import urlsplit

from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.db import DatabaseError, OperationalError, connections

from ...._actors.inbox_check import find_inbox_problem
from ...._cluster import Cluster
from ...._errors import HedgerowError, StoppedError, UnauthenticatedError
from ...._fields.check import check_fields
from ...._fields.fields_file import FILE_NAME, FieldsError
from ....testing import _find_command
from ..._declarations import discover, locked_work, schedules
from ..._node import store_flags
from ..._readiness import parse_address, require_inbox, serving_probe, wait_for_database, wait_for_nodes
from ..._reloader import SourceWatcher, is_reloaded_child, project_folder, run_with_restarts
from ..._settings import read_settings
from ..._task_actors import discover_task_actors, queues_of
from ..._test_runs import is_testing
from ..._worker import running_worker


class Command(BaseCommand):
    help = "Runs the tasks, actors, cron jobs and other work of the installed apps."

    def add_arguments(self, parser: CommandParser) -> None:
        modes = "worker: call the nodes at HEDGEROW_SERVER; dev: also start a node, and restart after each edit"
        modes += f"; fields: record the actors' fields in {FILE_NAME}, unless a change needs a new version"
        parser.add_argument("mode", choices=["worker", "dev", "fields"], help=modes)
        parser.add_argument("--check", action="store_true", help="with fields: only fail if the file is stale")
        parser.add_argument("--noreload", action="store_true", help="do not restart after an edit")
        probe = "respond to a readiness probe by HTTP, such as at :3000"
        parser.add_argument("--ready-addr", metavar="[HOST]:PORT", help=probe)
        only = "run only the tasks of this queue, and no actors or jobs; may be repeated"
        parser.add_argument("--queue", action="append", dest="queues", metavar="NAME", help=only)

    def handle(self, *args: str, mode: str, noreload: bool, ready_addr: str | None, **options: Any) -> None:
        if mode == "fields":
            self._check_fields(may_write=not options["check"])
            return
        if options["check"]:
            raise CommandError(f"{mode} has no --check: run `manage.py hedgerow fields --check`")
        if is_testing():
            raise CommandError("a test must not run a worker of your cluster: use hedgerow.django.testing.NodeTestCase")
        reloads = mode == "dev" and not noreload
        if reloads and not is_reloaded_child():
            run_with_restarts()
            return
        found, actors = read_settings(), discover()
        if (queues := options["queues"]) is not None:
            actors = discover_task_actors(queues)
            schedules.clear()
            locked_work.clear()
        names = _describe_work(actors, queues)
        if mode == "worker" and not names:
            raise CommandError("the worker has no work: set TASKS, or add actors.py or jobs.py to an installed app")
        watcher = SourceWatcher() if reloads else None
        try:
            with suppress(StoppedError, KeyboardInterrupt), ExitStack() as stack:  # a signal may interrupt the start
                ready = _start_probe(stack, ready_addr)
                if mode == "dev":
                    stack.enter_context(self._running_node(actors))
                else:
                    wait_for_database(self._warn)
                    for prefix in (prefix for prefix, kind in actors.items() if queues_of(kind)):
                        require_inbox(prefix, self._warn)
                connections.close_all()
                worker = running_worker(
                    found.addresses,
                    actors,
                    is_production=mode == "worker",
                    **found.client_options | {"close_on_signal": True},
                )
                client = stack.enter_context(worker)
                wait_for_nodes(client, self._warn)
                self._check_inbox(client, list(actors))
                ready.set()
                self._say(f"The worker runs {names or 'nothing yet: add actors.py or jobs.py to an installed app'}.")
                if watcher is not None:
                    watcher.exit_after_edit(client._closed)
                client.wait_closed()
        except UnauthenticatedError as error:
            raise CommandError('the nodes need a valid token: set HEDGEROW_TOKEN or HEDGEROW["TOKEN"]') from error
        except (HedgerowError, OperationalError) as error:
            raise CommandError(error) from error

    @contextmanager
    def _running_node(self, actors: Mapping[str, type]) -> Generator[None]:
        """Runs a test node, which ignores the variables of a real cluster, and stops even if this process is killed."""
        found = read_settings()
        url, connection = urlsplit(found.addresses[0]), connections[found.database]
        if len(found.addresses) > 1 or url.scheme != "http" or url.hostname not in ("127.0.0.1", "localhost"):
            fix = 'unset HEDGEROW_SERVER and HEDGEROW["SERVER"], or run `manage.py hedgerow worker`'
            raise CommandError(f"the project calls {found.server}, and not a node on this machine: {fix}")
        flags = ["--workers", f"--http-addr=127.0.0.1:{url.port or 80}", *(f"--state-prefix={p}" for p in actors)]
        with ExitStack() as stack:
            if connection.vendor == "postgresql":
                flags += stack.enter_context(store_flags(connection, found.schema))
                place = f"the schema {found.schema} of the project's database"
            else:
                flags += ["--store", f"sqlite:{project_folder() / 'hedgerow.db'}"]
                place = "hedgerow.db. Without PostgreSQL, queue_call fails"
            try:
                command = [*_find_command(), "test-node", "--alone", *flags]
            except RuntimeError as error:
                raise CommandError(error) from None
            # In its own session the node outlasts Ctrl-C, so the worker can detach. It stops when its stdin ends.
            pipe = subprocess.PIPE
            node = stack.enter_context(subprocess.Popen(command, stdin=pipe, stdout=pipe, start_new_session=True))
            if node.stdout is None or not node.stdout.readline():
                raise CommandError("the node did not start: see its error above")
            self._say(f"A node runs at {found.server}, and keeps its data in {place}.")
            yield

    def _check_fields(self, *, may_write: bool) -> None:
        """Leaves out the actor of the tasks, so an update of Hedgerow does not change the file."""
        actors = [kind for kind in discover().values() if not kind.__module__.startswith("hedgerow.")]
        try:
            self._say(check_fields(actors, project_folder() / FILE_NAME, may_write=may_write))
        except FieldsError as error:
            raise CommandError(error) from None

    def _check_inbox(self, client: Cluster, prefixes: list[str]) -> None:
        """Only warns, since the worker still serves direct calls, alarms and jobs."""
        found = read_settings()
        if prefixes and (connection := connections[found.database]).vendor == "postgresql":
            try:
                with closing(connection), connection.cursor() as cursor:
                    problem = find_inbox_problem(client, cursor, found.schema, prefixes)
            except (HedgerowError, DatabaseError) as error:
                problem = f"cannot check that the nodes use the project's database: {error}"
            if problem:
                self._warn(problem)

    def _warn(self, problem: str) -> None:
        self.stderr.write(f"Warning: {problem}")

    def _say(self, line: str) -> None:
        self.stdout.write(line)
        self.stdout.flush()


def _start_probe(stack: ExitStack, address: str | None) -> threading.Event:
    """Returns the event that makes the probe pass."""
    try:
        return threading.Event() if address is None else stack.enter_context(serving_probe(parse_address(address)))
    except ValueError as error:
        raise CommandError(error) from None
    except OSError as error:
        raise CommandError(f"cannot listen at {address} ({error.strerror}): give another --ready-addr") from None


def _describe_work(actors: Mapping[str, type], queues: list[str] | None) -> str:
    work: dict[str, list[str]] = {
        "tasks of the queues": queues or [name for kind in actors.values() for name in queues_of(kind)],
        "actors": [prefix for prefix, kind in actors.items() if not queues_of(kind)],
        "cron jobs": list(schedules),
        "locks": list(locked_work),
    }
    return "; ".join(f"{kind} {', '.join(each)}" for kind, each in work.items() if each)
