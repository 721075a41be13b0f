"""A pub/sub layer for Django Channels, on the cluster's topics.

Example:
    CHANNEL_LAYERS = {
        "default": {
            "BACKEND": "hedgerow.channels.HedgerowChannelLayer",
            "CONFIG": {"addresses": "http://127.0.0.1:9090", "prefix": "chat"},
        }
    }
"""

import asyncio
import atexit
import secrets
import threading
from collections.abc import Callable, Coroutine, Iterable, Mapping
from typing import Any

from ._arguments import check_type
from ._async_cluster import connect_async
from ._channel_layer import layer_errors
from ._channel_layer.layer_topic import LayerTopic
from ._channel_layer.mailboxes import GAP_GROUP, Mailboxes
from ._channel_layer.message_json import decode_message, encode_message
from ._channel_layer.parts import Command
from ._errors import closed_error
from ._runtime.fork import ForkGuard, restart_after_fork
from ._runtime.loop_thread import LoopThread

__all__ = ["GAP_GROUP", "HedgerowChannelLayer"]

_MAX_NAME_LENGTH = 200


class HedgerowChannelLayer:
    """Carries messages to the consumers that run now. It stores nothing, and has no worker queues for `runworker`.

    Any thread and event loop may call it, also through `async_to_sync`. It connects at its first call, and again in a
    forked child. A consumer in `GAP_GROUP` gets a call of its method `hedgerow_gap` when it may have missed messages.

    Processes with the same `prefix` form one application, and a scope needs the right `rw:PREFIX/*`. The other
    options, such as `token`, `timeout` and `ca_file`, are those of `hedgerow.connect`.
    """

    extensions = ("groups", "flush")
    MessageTooLarge = layer_errors.MessageTooLarge
    """Channels' error for a message above 8 MiB. The raised error is also a `hedgerow.TooLargeError`."""
    ChannelFull = layer_errors.ChannelFull
    """No send raises it. A consumer that is too slow gets a gap instead."""
    group_expiry = 2**31 - 1
    """A membership lasts as long as its consumer. Channels' specification asks for seconds, and these are 68 years."""

    def __init__(self, addresses: str | Iterable[str] = (), *, prefix: str | None = None, **options: Any) -> None:
        if prefix is None:
            problem = "without a prefix, the channel layers of different projects would share their groups"
            fix = 'add one to CONFIG, as in {"prefix": "shop"}; a project that has run without one needs "channels"'
            raise TypeError(f"{problem}: {fix}")
        _check_name("prefix", prefix)
        if prefix.endswith("/"):
            raise ValueError(f"the prefix {prefix!r} ends with a slash: remove it")
        if unknown := options.keys() - {"token", "timeout", "ca_file", "cert_file", "key_file"}:
            known = "addresses, prefix, token, timeout, ca_file, cert_file or key_file"
            raise TypeError(f"the channel layer has no option {min(unknown)!r}: use {known}")
        self._cluster = connect_async(addresses, **options)
        self._topic_name = f"{prefix}/messages"
        self._is_closed = False
        self._create_parts()
        restart_after_fork(self, HedgerowChannelLayer._create_parts)

    def _create_parts(self) -> None:
        """A forked child calls it again, since the channels and groups stay with its parent."""
        self._fork_guard = ForkGuard()
        self._mailboxes = Mailboxes()
        self._topic = LayerTopic(self._cluster, self._topic_name, self._mailboxes)
        self._thread = LoopThread()
        """`async_to_sync` makes a loop for each call. A client on each would lose its connection and its order."""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._lock = threading.Lock()

    async def new_channel(self, prefix: str = "specific") -> str:
        """Returns the name of a new channel. While the nodes are down it succeeds too, and a gap follows."""
        channel = f"{prefix.rstrip('.')}.hedgerow!{secrets.token_hex(12)}"
        _check_channel(channel)
        await self._run(self._topic.listen)
        self._mailboxes.open(channel)
        return channel

    async def receive(self, channel: str) -> dict[str, Any]:
        """Waits for the next message of a channel of this process. A canceled call loses no message."""
        _check_channel(channel)
        return decode_message(await self._mailboxes.take(channel))

    async def send(self, channel: str, message: Mapping[str, Any]) -> None:
        """Sends a message to a consumer's channel, in any process. It returns and fails like `group_send`."""
        _check_channel(channel)
        await self._submit(Command("send", channel=channel), encode_message(message))

    async def group_send(self, group: str, message: Mapping[str, Any]) -> None:
        """Sends a message of JSON's values and bytes to the group's channels. It returns when a node has the message.

        Raises the errors of `Cluster.publish`. Some channels may then have the message, as do those of this process.
        """
        _check_name("group", group)
        await self._submit(Command("group_send", group=group), encode_message(message))

    async def group_add(self, group: str, channel: str) -> None:
        """Adds a channel to a group, for as long as its consumer runs. Only another process's channel needs a node."""
        _check_name("group", group)
        _check_channel(channel)
        await self._submit(Command("group_add", group, channel))

    async def group_discard(self, group: str, channel: str) -> None:
        """Removes a channel from a group, if it is a member."""
        _check_name("group", group)
        _check_channel(channel)
        await self._submit(Command("group_discard", group, channel))

    async def flush(self) -> None:
        """Empties the groups and channels of this process, as between two tests."""
        self._mailboxes.clear()

    async def close(self) -> None:
        """Ends the layer's connection and thread, as the program's exit does. Sends and reads then raise `stopped`."""
        await asyncio.to_thread(self._close)

    async def _submit(self, command: Command, body: bytes = b"") -> None:
        self._check_open()
        self._mailboxes.apply(command, body)
        if not self._mailboxes.has_channel(command.channel):
            await self._run(lambda: self._topic.publish(command, body))

    async def _run(self, call: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Runs a call on the layer's own loop. It outlasts a canceled caller, whose message local consumers have."""
        self._fork_guard.check()  # a fork may have copied the lock while it was held
        with self._lock:
            self._check_open()
            if self._loop is None:
                self._loop = self._thread.run_function(asyncio.get_running_loop)
                atexit.register(self._close)
            result = asyncio.run_coroutine_threadsafe(call(), self._loop)
        ended = asyncio.wrap_future(result)
        ended.add_done_callback(lambda _: ended.cancelled() or ended.exception())  # the topic logs each failure
        await asyncio.wait([ended])
        ended.result()

    def _check_open(self) -> None:
        self._fork_guard.check()
        if self._is_closed:
            raise closed_error()

    def _close(self) -> None:
        if self._fork_guard.is_inherited:
            return  # the loop's thread runs only in the parent
        with self._lock:
            was_closed, self._is_closed = self._is_closed, True
        self._mailboxes.close()
        if self._loop is not None and not was_closed:
            self._thread.run(self._topic.close())
            self._thread.stop()
            atexit.unregister(self._close)


def _check_name(kind: str, name: str) -> None:
    check_type(str, **{kind: name})
    if not 0 < len(name) <= _MAX_NAME_LENGTH:
        raise ValueError(f"{kind} has {len(name)} characters: pass 1 to {_MAX_NAME_LENGTH}")


def _check_channel(channel: str) -> None:
    _check_name("channel", channel)
    if "!" not in channel:
        problem = f"{channel!r} names a worker queue, and this layer has none"
        raise NotImplementedError(f"{problem}: use a group, a consumer's channel_name, or a job queue such as Celery")
