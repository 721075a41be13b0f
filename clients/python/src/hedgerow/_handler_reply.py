"""The reply of a handler of messages."""

import inspect

HandlerReply = bytes | str | None


def bytes_of_reply(reply: object) -> bytes:
    """Raises TypeError, or ValueError for a text that UTF-8 cannot encode."""
    if inspect.iscoroutine(reply):
        reply.close()
        raise TypeError("it is a coroutine: await it in an async handler of hedgerow.attach_async()")
    if reply is not None and not isinstance(reply, str | bytes | bytearray | memoryview):
        raise TypeError(f"it is {type(reply).__name__}: return bytes, str or None, as from json.dumps()")
    return reply.encode() if isinstance(reply, str) else bytes(reply or b"")
