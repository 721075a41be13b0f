"""The sender's side of a stream, from OpenStream to CloseStream."""

import asyncio
import contextvars
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from itertools import chain, repeat
from typing import Any, cast

from protobuf.wkt import Duration

from .._arguments import Seconds, check_items, check_type, seconds_of, texts_of
from .._batches.inbox import Inbox, start_inbox
from .._errors import ErrorCode, HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._runtime.loop_thread import LoopThread
from .._runtime.program_waits import Until, until_of
from .._runtime.timers import Timer
from .._runtime.wakeup import call_on_loop
from .._transport.calls import MAX_DURATION, Calls
from .._transport.service import Service
from .._types import Reply
from .channel import AsyncMessages, Channel, Messages, messages_of

Feeder = Callable[[Channel[Any]], Callable[[], object]]
"""Starts to consume the program's messages. Returns a function that interrupts this, where that is possible."""


def task_feeder(messages: AsyncMessages) -> Feeder:
    check_items("messages", messages, allows_async=True)

    async def feed(channel: Channel[Any]) -> None:
        try:
            await channel.send_all(messages)
        except Exception as error:
            channel.inbox.fail(error)
        except BaseException:
            channel.inbox.fail(HedgerowError("canceled", "the iterable of the stream's messages was canceled"))
            raise
        else:
            channel.end_input()

    return lambda channel: asyncio.create_task(feed(channel)).cancel


def thread_feeder(messages: Messages, loop: LoopThread, start_work: Callable[[Callable[[], None]], object]) -> Feeder:
    check_items("messages", messages, allows_async=False)
    context = contextvars.copy_context()

    def feed(channel: Channel[Any]) -> None:
        # At its exit, Python closes a `sys.stdin` that has no other reference. It aborts if this thread is then
        # waiting in `sys.stdin.buffer`, and holds that buffer's lock.
        _stdin = sys.stdin
        try:
            context.run(channel.send_all_blocking, messages, loop)
        except BaseException as error:
            call_on_loop(channel.inbox.loop, partial(channel.inbox.fail, error))
        else:
            channel.end_input()

    def start(channel: Channel[Any]) -> Callable[[], object]:
        start_work(partial(feed, channel))
        return lambda: None

    return start


def start_leader_stream(
    calls: Calls, feeder: Feeder, metadata: Mapping[str, str] | None, timeout: Seconds | None, until: object
) -> Inbox[bytes]:
    request = pb.OpenStreamRequest(metadata=_metadata_of(metadata), accept_timeout=Duration.from_seconds(calls.timeout))
    return start_inbox(
        calls, partial(_carry, calls, request, feeder, messages_of, _seconds_of(timeout), until_of(until))
    )


def start_member_stream(
    calls: Calls,
    feeder: Feeder,
    only_send_to: Iterable[str] | None,
    skip_self: bool,
    metadata: Mapping[str, str] | None,
    timeout: Seconds | None,
    until: object,
) -> Inbox[Reply]:
    check_type(bool, skip_self=skip_self)
    addresses = [] if only_send_to is None else texts_of("only_send_to", only_send_to)
    members, seconds = pb.StreamMembers(skip_self=skip_self, only_send_to=addresses), _seconds_of(timeout)
    request = pb.OpenStreamRequest(metadata=_metadata_of(metadata), members=members)
    if only_send_to is not None and not addresses:  # in a request it would mean all members
        (inbox := Inbox[Reply]()).end()
        return inbox
    return start_inbox(calls, partial(_carry, calls, request, feeder, _replies_of, seconds, until_of(until)))


async def _carry[Item](
    calls: Calls,
    request: pb.OpenStreamRequest,
    feeder: Feeder,
    convert: Callable[[pb.StreamPart], Iterator[Item]],
    timeout: float | None,
    until: Until,
    inbox: Inbox[Item],
) -> None:
    async def write(channel: Channel[Item]) -> None:
        try:
            await channel.write()
        except Exception as error:
            inbox.fail(error)

    id = ""
    try:
        with ExitStack() as cleanup:
            async with inbox.filling():
                cleanup.enter_context(calls.waits.following("a stream", until, inbox.fail))
                if timeout is not None:
                    cleanup.callback(Timer(timeout, lambda: inbox.fail(_timeout_error(timeout))).cancel)
                opened = await calls.call(Service.open_stream, request, "read", None)
                id = opened.stream
                channel = Channel(
                    calls, id, opened.max_message_bytes, inbox, convert, is_sender=True, batch_bytes=opened.batch_bytes
                )
                cleanup.callback(channel.drop_input)
                cleanup.callback(calls.start_task(write(channel)).cancel)
                cleanup.callback(feeder(channel))
                await channel.read()
    finally:
        if id:
            with suppress(HedgerowError):  # the node also frees a stream that has no calls
                await calls.call(Service.close_stream, pb.CloseStreamRequest(stream=id), "read", None)


def _replies_of(part: pb.StreamPart) -> Iterator[Reply]:
    replies = map(Reply, repeat(part.node), messages_of(part), repeat(None))
    if (failure := part.failure) is None:
        return replies
    return chain(replies, [Reply(part.node, b"", failure.message or failure.code, cast(ErrorCode, failure.code))])


def _timeout_error(timeout: float) -> HedgerowError:
    return HedgerowError("timeout", f"the stream has not ended within {timeout:g} s: raise its timeout, or omit it")


def _seconds_of(timeout: Seconds | None) -> float | None:
    return None if timeout is None else seconds_of("timeout", timeout, maximum=MAX_DURATION)


def _metadata_of(metadata: Mapping[str, str] | None) -> dict[str, str]:
    if metadata is not None and not isinstance(metadata, Mapping):
        raise TypeError(f"metadata is {type(metadata).__name__}: pass a dict of str")
    for key, value in (metadata or {}).items():
        check_type(str, **{"a key of metadata": key, "a value of metadata": value})
    return dict(metadata or {})
