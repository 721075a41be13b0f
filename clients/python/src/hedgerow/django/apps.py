"""The app's configuration. It starts nothing, since every management command loads it."""

from django.apps import AppConfig

from .._runtime import helper_threads, program_failure
from .._transport import wire_errors
from ._request import as_request
from ._settings import read_settings
from ._task_actors import register_task_checks
from ._test_runs import follow_test_runners
from .signals import _send_handler_failed


class HedgerowConfig(AppConfig):
    name = "hedgerow.django"
    label = "hedgerow"

    def ready(self) -> None:
        read_settings()  # a wrong setting fails the start, not the first request
        follow_test_runners()
        register_task_checks()
        wire_errors.dev_command = "manage.py hedgerow dev"
        helper_threads.program_context = as_request
        program_failure.failure_observer = _send_handler_failed
