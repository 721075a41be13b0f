"""The end of the `with` block of a store or writer."""

from collections.abc import Iterator
from contextlib import contextmanager

from .._errors import HedgerowError
from .._log import logger
from .._runtime.fork import InheritedError


@contextmanager
def keeping_interruption(failure: BaseException | None) -> Iterator[None]:
    """Surrounds the `close`. Its error must not replace a cancellation, Ctrl-C or exit that has ended the block."""
    try:
        yield
    except HedgerowError as error:
        if failure is None or isinstance(failure, Exception):
            raise
        logger.warning("the close of an interrupted block has failed: %s", error)
    except InheritedError:
        if failure is None:  # a child may exit within its parent's block
            raise
