"""Checks the arguments of writes, and builds their requests. The clients for threads and asyncio send them."""

import itertools
import os
from collections.abc import Awaitable, Iterable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from protobuf.wkt import Duration

from ._arguments import Seconds, check_text, check_type, seconds_of, texts_of
from ._errors import HedgerowError
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._transport.connection import Method
from ._transport.retry_rules import Idempotency
from ._transport.service import Service
from ._types import Fence, Value

_write_numbers = itertools.count()


@dataclass(slots=True)
class Write[Response]:
    """A request with its method."""

    method: Method[Any, Awaitable[Response]]
    request: pb.PutRequest | pb.TransactRequest | pb.DeleteRequest | pb.PurgeRequest

    @property
    def idempotency(self) -> Idempotency:
        """Only a write with an id can be repeated."""
        return "idempotent" if self.request.id else "at_most_once"

    @property
    def has_ephemeral_key(self) -> bool:
        return isinstance(self.request, pb.TransactRequest) and any(each.ephemeral for each in self.request.puts)

    def set_options(self, fence: Fence | None, direct_write: bool) -> None:
        check_type(bool, direct_write=direct_write)
        self.request.direct_write = direct_write
        if fence is not None:
            if not all(isinstance(getattr(fence, field, None), str) for field in ("name", "token")):
                fix = "pass the value of `with cluster.lock(...) as held`, since broadcasts and permits have no fence"
                raise TypeError(f"fence is {type(fence).__name__}: {fix}")
            self.request.fence = pb.Fence(name=fence.name, token=fence.token)


def build_put(
    key: str, value: str, if_version: str | None, ttl: Seconds | None, ephemeral: bool, no_append: bool, id: str | None
) -> Write[pb.PutResponse | pb.TransactResponse]:
    check_type(str, key=key, value=value, if_version="" if if_version is None else if_version)
    check_type(bool, no_append=no_append)
    if no_append and id is not None:
        raise ValueError("a put with no_append has no id: remove one of them")
    id = "" if no_append else _id_of(id)
    if ttl is None and ephemeral is False:
        return Write(
            Service.put, pb.PutRequest(key=key, value=value, if_version=if_version, id=id, no_append=no_append)
        )
    # A ttl or an ephemeral key is sent in a Transact, since a Put lacks those fields.
    transaction = pb.TransactRequest(
        conditions=[] if if_version is None else [_condition_of(key, if_version)],
        puts=[_key_put_of(key, Value(value, ttl=ttl, ephemeral=ephemeral))],
        id=id,
        no_append=no_append,
    )
    return Write(Service.transact, transaction)


def build_transaction(
    if_versions: Mapping[str, str] | None, put: Mapping[str, str | Value] | None, delete: Iterable[str], id: str | None
) -> Write[pb.TransactResponse]:
    if_versions = {} if if_versions is None else if_versions
    put = {} if put is None else put
    check_type(Mapping, if_versions=if_versions, put=put)
    request = pb.TransactRequest(
        conditions=[_condition_of(key, version) for key, version in if_versions.items()],
        puts=[_key_put_of(key, value) for key, value in put.items()],
        deletes=texts_of("delete", delete),
        id=_id_of(id),
    )
    return Write(Service.transact, request)


def build_delete(
    key: str, if_version: str | None, purge: bool, id: str | None
) -> Write[pb.DeleteResponse | pb.PurgeResponse]:
    check_type(str, key=key, if_version="" if if_version is None else if_version)
    check_type(bool, purge=purge)
    if purge:
        return Write(Service.purge, pb.PurgeRequest(key=key, if_version=if_version, id=_id_of(id)))
    return Write(Service.delete, pb.DeleteRequest(key=key, if_version=if_version, id=_id_of(id)))


def build_delete_prefix(prefix: str, purge: bool, partial: bool) -> Write[pb.DeleteResponse | pb.PurgeResponse]:
    check_text(prefix=prefix)
    check_type(bool, purge=purge, partial=partial)
    # A node of 0.11.0 takes any prefix.
    if prefix and not partial and not prefix.endswith(("/", ":")):
        problem = f"the prefix {prefix[-200:]!r} does not end with / or :, so it also matches {prefix[-200:] + '0'!r}"
        raise HedgerowError("invalid_argument", f"delete_prefix: {problem}: add the separator, or pass partial=True")
    if purge:
        return Write(Service.purge, pb.PurgeRequest(prefix=prefix, partial=partial or None))
    return Write(Service.delete, pb.DeleteRequest(prefix=prefix, partial=partial or None))


@lru_cache(maxsize=1)
def _id_prefix(pid: int) -> str:
    """Returns the random start that all write ids of this process share. A forked child gets another.

    Reading random bytes for each write would release the GIL, which is slow with many threads.
    """
    return os.urandom(12).hex()


if hasattr(os, "register_at_fork"):  # a descendant may get the pid of an ancestor that has ended
    os.register_at_fork(after_in_child=_id_prefix.cache_clear)


def _id_of(id: str | None) -> str:
    """All attempts of a write share its id, so the database inserts it once."""
    if id is None:
        return f"{_id_prefix(os.getpid())}-{next(_write_numbers)}"
    check_text(id=id)
    return id


def _condition_of(key: str, version: str) -> pb.KeyCondition:
    check_type(str, key=key, version=version)
    return pb.KeyCondition(key=key, version=version)


def _key_put_of(key: str, given: str | Value) -> pb.KeyPut:
    value = given if isinstance(given, Value) else Value(given)
    check_type(str, key=key, value=value.value)
    check_type(bool, ephemeral=value.ephemeral)
    ttl = None if value.ttl is None else Duration.from_nanos(round(seconds_of("ttl", value.ttl, 1) * 1000) * 1_000_000)
    return pb.KeyPut(key=key, value=value.value, ttl=ttl, ephemeral=value.ephemeral)
