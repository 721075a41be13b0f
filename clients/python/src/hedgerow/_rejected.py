"""A handler's refusal of a message."""

import re
from typing import cast

from ._arguments import check_type
from ._django_values import LazyText, resolve_lazy_text
from ._errors import Rejection

_CODE = re.compile(r"[A-Za-z0-9_.-]{1,64}")
"""Codes go into headers and log lines unchanged."""
_MAX_TEXT_LENGTH = 500
"""Maximum characters of a rejection's text, as of a handler's error."""


class Rejected(Exception):  # noqa: N818
    """Raise it in `on_key`, `on_send` or the `on_message` of a `KeyState` to refuse the message.

    The sender gets a `RejectedError`, whose `rejection` has this `code` and `text`. Logs and alerts do not count it as
    a failure, but a queued call's rejection is logged as a warning. It ends an activity without a further attempt. In
    any other handler it is an ordinary error. A task of an `asyncio.TaskGroup` may raise it too, unless another task
    fails or rejects otherwise.

    Example:
        raise hedgerow.Rejected("not_your_turn", "wait for the other player")

    Args:
        code: 1 to 64 ASCII letters, digits, `_`, `-` and `.`. Another one raises ValueError.
        text: For people. It is cut to 500 characters.
    """

    def __init__(self, code: str, text: str | LazyText = "") -> None:
        code, text = resolve_lazy_text(code), cast(str, resolve_lazy_text(text))
        check_type(str, code=code, text=text)
        if not _CODE.fullmatch(code):
            fix = 'pass 1 to 64 letters, digits, "_", "-" and ".", such as "not_your_turn"'
            raise ValueError(f"the code of a rejection is invalid: {fix}")
        # The code may be a member of an enum, whose `str` is its name.
        self._rejection = Rejection(str.__str__(code), text[:_MAX_TEXT_LENGTH].encode(errors="replace").decode())
        super().__init__(self.code, self.text)

    @property
    def code(self) -> str:
        return self._rejection.code

    @property
    def text(self) -> str:
        return self._rejection.text

    def __str__(self) -> str:
        return str(self._rejection)


def rejection_of(error: BaseException) -> Rejection | None:
    """None for other errors, and for a subclass of `Rejected` that has skipped its constructor, and so has no code."""
    if isinstance(error, BaseExceptionGroup):
        first, *others = map(rejection_of, error.exceptions)
        return first if all(other == first for other in others) else None
    return getattr(error, "_rejection", None) if isinstance(error, Rejected) else None
