"""Renews locks or permits by RenewClaims."""

import asyncio
from functools import cached_property

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.batch_request import BatchRequest
from .._transport.connection import Connection
from .._transport.retry_rules import needs_own_calls
from .._transport.waiting_call import WaitingCall
from .._transport.wire_errors import interrupted_error
from .claim import RenewalResult, SharedRenewals

_MAX_GROUP_CLAIMS = 1000
"""Maximum claims in one RenewClaims."""


class ClaimRenewal:
    """Names one lock or permit in RenewClaims."""

    def __init__(self, request: pb.AcquireLockRequest | pb.AcquireSemaphoreRequest) -> None:
        self._request = request

    @cached_property
    def encoded(self) -> bytes:
        """A request for only this claim. Protobuf merges messages that follow each other."""
        if isinstance(self._request, pb.AcquireLockRequest):
            return pb.RenewClaimsRequest(locks=[self._request]).to_binary()
        return pb.RenewClaimsRequest(permits=[self._request]).to_binary()


async def _renew_claims(claims: list[ClaimRenewal], connection: Connection, timeout: float) -> RenewalResult | None:
    try:
        response = await _call(connection, b"".join([claim.encoded for claim in claims]), timeout)
    except HedgerowError as error:
        if needs_own_calls(error):
            return None
        raise
    if response is None:
        return None
    failed = dict.fromkeys(response.failed, HedgerowError("unavailable", response.error))
    lease = response.lease.to_seconds() if response.lease else 0
    unrenewed: dict[int, HedgerowError | None] = {**dict.fromkeys(response.send_alone), **failed}
    if lease <= 0 and any(position not in unrenewed for position in range(len(claims))):
        return None  # a response that neither renews nor names a claim is not from a node
    return RenewalResult(lease, unrenewed)


async def _call(connection: Connection, request: bytes, timeout: float) -> pb.RenewClaimsResponse | None:
    """Makes one attempt, past all queues. Returns None if the address does not serve the call or its batch."""
    finished, refused = asyncio.get_running_loop().create_future(), asyncio.Event()
    call = WaitingCall("RenewClaims", request, await connection.read_headers(timeout), {}, timeout, False, finished)
    batch = BatchRequest(connection.service(), "BatchClaims", [call], refused.set)
    try:
        await finished
    finally:  # the client may be closing
        batch.abandon(call)
    if call.outcome is None or refused.is_set():
        return None
    if isinstance(call.outcome, HedgerowError):
        raise call.outcome
    try:
        return pb.RenewClaimsResponse.from_binary(call.outcome)
    except Exception as error:
        raise interrupted_error(connection.address, error) from error


CLAIM_RENEWALS = SharedRenewals(_MAX_GROUP_CLAIMS, _renew_claims)
