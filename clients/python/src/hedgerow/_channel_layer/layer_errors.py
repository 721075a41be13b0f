"""The errors that Channels' specification asks of a layer. The layer also works where Channels is not installed."""

from typing import TYPE_CHECKING

from .._errors import TooLargeError

try:
    from channels.exceptions import ChannelFull, MessageTooLarge
except ImportError:
    if not TYPE_CHECKING:
        ChannelFull = type("ChannelFull", (Exception,), {})
        MessageTooLarge = type("MessageTooLarge", (Exception,), {})

__all__ = ["ChannelFull", "MessageTooLarge", "MessageTooLargeError"]


class MessageTooLargeError(TooLargeError, MessageTooLarge):
    """A handler for either base class catches it."""
