"""What is stored of a task, within the 64 KiB of a state, and the `TaskResult` that shows it."""

import json
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Literal

from django.conf import settings
from django.tasks import TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.utils import timezone
from django.utils.json import normalize_json

from ... import ignore_unknown_fields
from ..._states.json_text import dump_tree
from ._secrets import mask_secrets
from ._task import AnyTask, changed_task

PREFIX = "tasks/"

MAX_VALUE_BYTES = 48 * 1024
"""Maximum stored bytes of a task's path, queue, arguments and return value together."""
_MAX_ERROR_BYTES = 10 * 1024
"""Maximum stored bytes of all tracebacks together."""
_MAX_NAME_BYTES = 128
"""Maximum stored bytes of the name of a worker or an exception."""
_MAX_LISTED = 16
"""Number of the latest errors and workers that are stored."""
_GAP = "\n[…]\n"

type AnyResult = TaskResult[..., Any]


@ignore_unknown_fields
@dataclass
class Call:
    """What `enqueue` has asked for."""

    path: str
    backend: str
    queue: str
    arguments: str
    """`[args, kwargs]`. As text it holds all that `json` does, such as NaN, which a state's field would refuse."""
    enqueued_at: datetime
    run_after: datetime | None = None

    @property
    def spare_bytes(self) -> int:
        """Maximum stored bytes of the return value. Negative if the call itself is too large."""
        return MAX_VALUE_BYTES - sum(map(stored_size, (self.path, self.backend, self.queue, self.arguments)))


@ignore_unknown_fields
@dataclass
class Error:
    exception: str
    traceback: str


@dataclass
class End:
    """How an attempt has ended."""

    time: datetime
    return_value: str = "null"
    error: Error | None = None
    pause: float | None = None
    """Seconds until the retry, if one follows."""


@dataclass
class Start:
    """How an attempt has begun."""

    time: datetime
    worker: str
    number: int = 1
    """The attempt's number in its activity. Those before it have crashed."""


@ignore_unknown_fields
@dataclass
class Record:
    """A task's state, and the input of its activity."""

    call: Call
    status: Literal["READY", "RUNNING", "SUCCESSFUL", "FAILED"] = "READY"
    """RUNNING is never stored: the activity's row shows it."""
    attempts: int = 0
    failures: int = 0
    postponements: int = 0
    """Number of times in a row that a worker has lacked the task or its queue."""
    workers: list[str] = field(default_factory=list)
    errors: list[Error] = field(default_factory=list)
    started_at: datetime | None = None
    last_attempted_at: datetime | None = None
    finished_at: datetime | None = None
    return_value: str = "null"

    def add_start(self, start: Start) -> None:
        self.status, self.postponements = "RUNNING", 0
        self.started_at, self.last_attempted_at = self.started_at or start.time, start.time
        self.attempts += start.number
        self.workers = [*self.workers, *[""] * (start.number - 1), _cut(start.worker, _MAX_NAME_BYTES)][-_MAX_LISTED:]

    def add_end(self, end: End) -> None:
        if end.error is None:
            self.status, self.return_value, self.finished_at = "SUCCESSFUL", end.return_value, end.time
            return
        self.failures += 1
        errors = [*self.errors, end.error][-_MAX_LISTED:]
        self.errors = [Error(each.exception, _cut(each.traceback, _MAX_ERROR_BYTES // len(errors))) for each in errors]
        if end.pause is None:
            self.status, self.finished_at = "FAILED", end.time
        else:
            self.status = "READY"

    def result_of(self, task: AnyTask, id: str) -> AnyResult:
        call = self.call
        args, kwargs = json.loads(call.arguments)
        result: AnyResult = TaskResult(
            task=changed_task(task, backend=call.backend, queue_name=call.queue, run_after=_shown(call.run_after)),
            id=id,
            status=TaskResultStatus(self.status),
            enqueued_at=_shown(call.enqueued_at),
            started_at=_shown(self.started_at),
            finished_at=_shown(self.finished_at),
            last_attempted_at=_shown(self.last_attempted_at),
            args=args,
            kwargs=kwargs,
            backend=call.backend,
            errors=[TaskError(exception_class_path=each.exception, traceback=each.traceback) for each in self.errors],
            worker_ids=[""] * (self.attempts - len(self.workers)) + self.workers,  # Django counts them as `attempts`
        )
        object.__setattr__(result, "_return_value", json.loads(self.return_value))
        return result


def error_of(kind: type[BaseException], traceback: str) -> Error:
    printable = mask_secrets(traceback).encode(errors="backslashreplace").decode().replace("\0", r"\x00")
    return Error(_cut(f"{kind.__module__}.{kind.__qualname__}", _MAX_NAME_BYTES), _cut(printable, _MAX_ERROR_BYTES))


def dump_value(value: object) -> str:
    """Raises TypeError or ValueError for a value that Django's tasks do not take."""
    text = json.dumps(normalize_json(value), ensure_ascii=False, separators=(",", ":"))
    return text.encode(errors="backslashreplace").decode()  # Python escapes a lone surrogate as JSON does


def stored_size(text: str) -> int:
    return len(dump_tree(text).encode())


def _cut(text: str, max_bytes: int) -> str:
    """Leaves out the middle, since a traceback's end has the innermost call, and then a message of any length."""
    cut, kept = text, len(text)
    while (size := stored_size(cut)) > max_bytes:
        kept = min(kept - 1, kept * max_bytes // size)
        cut = text[: kept // 2] + _GAP + text[len(text) - kept // 2 :]
    return cut


def current_time() -> datetime:
    """Follows Django's clock, which a test may have moved."""
    return stored_time(timezone.now())


def stored_time(time: datetime) -> datetime:
    aware = time if timezone.is_aware(time) else timezone.make_aware(time, timezone.get_default_timezone())
    return aware.astimezone(UTC)


def _shown(time: datetime | None) -> datetime | None:
    return time if time is None or settings.USE_TZ else timezone.make_naive(time, timezone.get_default_timezone())
