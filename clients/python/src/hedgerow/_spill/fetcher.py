"""The loop's side of one iteration over a spill store."""

from collections.abc import Callable, Iterator

from .._batches.byte_batch import invalid_response_error, offsets_of
from .._batches.inbox import Inbox, start_inbox
from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.retry_rules import lacks_route
from .._transport.service import Service
from .remote_store import RemoteStore
from .types import SpillBatch

type Convert[Item] = Callable[[SpillBatch], Iterator[Item]]
"""Returns the items that the program gets for a batch."""


def whole_batch(batch: SpillBatch) -> Iterator[SpillBatch]:
    return iter([batch])


def start_fetching[Item](store: RemoteStore, start: int, convert: Convert[Item]) -> Inbox[Item]:
    """Reads from the index `start`, one response ahead of the program."""

    async def fill(inbox: Inbox[Item]) -> None:
        if store.closed.is_set():
            inbox.abort(store.closed_error())
            return
        with store.closed.listening(lambda: inbox.abort(store.closed_error())):
            async with inbox.filling():
                await store.flush_writers()
                try:
                    await _fetch_all(store, inbox, start, convert)
                except HedgerowError as error:  # the program may continue after it, as after `data_lost`
                    inbox.end(error)
                else:
                    inbox.end()
                await _keep_alive_until(store, inbox, lambda: inbox.batch_count == 0)

    return start_inbox(store.calls, fill)


async def _fetch_all[Item](store: RemoteStore, inbox: Inbox[Item], position: int, convert: Convert[Item]) -> None:
    end: int | None = None
    while end is None or position < end:
        await _keep_alive_until(store, inbox, lambda: inbox.batch_count <= 1)
        request = pb.SpillFetchRequest(handle=store.handle, from_=position, to=end)
        response = await store.move_records(Service.spill_fetch, request)
        end = response.to if end is None else end
        records = response.records or pb.ByteBatch()
        batch, remaining = SpillBatch(position, records.values, offsets_of(records)), max(0, end - position)
        if len(batch) > remaining or (remaining and not batch):
            raise invalid_response_error(f"{len(batch)} of {remaining} remaining records")
        if batch:
            inbox.add(convert(batch))
        position += len(batch)


async def _keep_alive_until[Item](store: RemoteStore, inbox: Inbox[Item], condition: Callable[[], bool]) -> None:
    while not await inbox.changed.until(condition, store.keep_alive_interval):
        try:
            await store.find()
        except HedgerowError as error:  # the next fetch meets the same error
            if error.code == "not_found" and not lacks_route(error):
                await inbox.changed.until(condition)
