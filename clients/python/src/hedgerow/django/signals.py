"""The app's signals."""

from django.dispatch import Signal

__all__ = ["handler_failed"]

handler_failed = Signal()
"""Sent when a method, an alarm, an activity, a cron job or work under a lock fails. The sender is None.

Its arguments are `exception`, and `message`, such as "Hold.pay of 'holds/7' failed". Receivers run on a helper thread,
with the handler's context variables, and `sys.exception()` returns the error. A rejected call is no failure.
"""


def _send_handler_failed(message: str, error: BaseException) -> None:
    handler_failed.send_robust(None, exception=error, message=message)
