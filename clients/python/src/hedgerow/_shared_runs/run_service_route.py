"""Calls RunService, whose requests each serve many schedules, and finds out whether the client's address serves it.

A node before 0.9.0 refuses RunService with a clear error. But a proxy that routes only HedgerowService may send the
same error page as in an outage, so this module probes both services. If it took an outage for a refusal, thousands of
schedules would each send their own requests.
"""

import asyncio
import math
from collections.abc import Awaitable, Mapping
from typing import Literal

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._runtime.clock import now
from .._runtime.signal import Signal, interrupted_by
from .._runtime.timers import sleep
from .._transport.calls import Calls
from .._transport.connection import Connection, Method
from .._transport.refusals import REFUSAL_CODES
from .._transport.retry_rules import is_outside_scope, lacks_route
from .._transport.service import Request, Response, Service

_REFUSED_TIME = 60
"""Seconds without shared requests after an address has refused one."""
_CHECK_DELAY = 0.5
"""Seconds between a failed request and the check whether the proxy has a route to RunService.

The delay keeps the client from checking without a pause during an outage.
"""
_PROBE_TIMEOUT = 2
"""Timeout in seconds of each probe, which is an empty request that shows whether a node or only the proxy responds."""
_PROBES = (False, True, True, False, False, True, True, False)
"""The order of the probes that check a route: True goes to RunService, and False to HedgerowService.

The order is mixed, so an outage that ends, or a proxy that alternates with a dead node, is unlikely to fail just those
for RunService.
"""


class RunServiceRoute:
    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._refused_until = -math.inf
        self._missing = Signal()
        """Set when a check finds no route. The calls in flight would otherwise be retried until their timeouts."""
        self._check: asyncio.Task[None] | None = None
        """The task of the latest `_check_route`, which may have ended."""
        self._has_warned = False
        """Whether a proxy's refusal has been logged since the last successful call."""

    @property
    def is_refused(self) -> bool:
        """Whether the address has refused RunService within the last minute. Each schedule then makes its own calls."""
        return now() < self._refused_until

    async def call(
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        timeout: float,
        only_at: Connection | None = None,
    ) -> Response | None:
        """Returns None if the request is refused. With `only_at` the call makes a single attempt, at that address."""

        async def attempt(
            service: Service, request: Request, /, *, headers: Mapping[str, str], timeout_ms: int | None
        ) -> Response:
            try:
                return await method(service, request, headers=headers, timeout_ms=timeout_ms)
            except HedgerowError as error:
                if _may_lack_route(error) and not _is_refusal(error) and (self._check is None or self._check.done()):
                    self._check = self._calls.start_task(self._check_route(method, type(request)(), error))
                raise

        missing = self._missing
        try:
            async with interrupted_by(missing):
                if only_at is None:
                    response = await self._calls.call(attempt, request, "read", timeout)
                else:
                    response = await only_at.call(attempt, request, timeout, self._calls.closed, None)
        except HedgerowError as error:
            if _is_refusal(error):
                # This error may only say that the client's access token does not allow one schedule of the request.
                # Other requests can then still be shared.
                if not is_outside_scope(error):
                    self._refuse(error)
                return None
            if _may_lack_route(error) and self._check is not None and not missing.is_set():
                await asyncio.wait([self._check])
            if missing.is_set():
                return None
            raise
        self._has_warned = False
        return response

    async def _check_route(
        self, method: Method[Request, Awaitable[Response]], empty: Request, failure: HedgerowError
    ) -> None:
        """Probes both services, and stops sharing requests if the proxy has no route to RunService.

        That is the case if a node responds to each probe of HedgerowService's RenewRun, and only the proxy responds to
        each probe of `method`.
        """
        await sleep(_CHECK_DELAY)
        connection = self._calls.connection
        for is_shared in _PROBES:
            if is_shared:
                if await self._probe(connection, method, empty) != "proxy":
                    return
            elif await self._probe(connection, Service.renew_run, pb.RenewRunRequest()) != "node":
                return
        self._refuse(failure)
        missing, self._missing = self._missing, Signal()
        missing.abort(HedgerowError("canceled", "the proxy has no route to RunService"))

    async def _probe(
        self, connection: Connection, method: Method[Request, Awaitable[Response]], empty: Request
    ) -> Literal["node", "proxy", "unknown"]:
        """Sends an empty request, which a node rejects without reading its database. Returns who has responded."""
        try:
            await connection.call(method, empty, _PROBE_TIMEOUT, self._calls.closed, None)
        except HedgerowError as error:
            if not error._is_from_node:
                return "proxy" if _may_lack_route(error) else "unknown"
        return "node"

    def _refuse(self, error: HedgerowError) -> None:
        """Stops sharing requests for a minute, and warns once if a proxy is the cause.

        An older node's refusal is normal during an update, and gets no warning.
        """
        self._refused_until = now() + _REFUSED_TIME
        if not error._is_from_node and not self._has_warned:
            self._has_warned = True
            logger.warning(
                "a proxy refuses the requests that schedules share, so each schedule makes its own: %s", error
            )


def _is_refusal(error: HedgerowError) -> bool:
    """Whether the error is a refusal that no outage explains.

    A proxy's 404 may come from an outage, since Traefik sends it while no pod is ready.
    """
    return error.code in REFUSAL_CODES and not lacks_route(error)


def _may_lack_route(error: HedgerowError) -> bool:
    """Whether a proxy's error may mean a missing route.

    Timeouts and rate limits do not count, since probes would worsen them.
    """
    return not error._is_from_node and error.code not in ("timeout", "overloaded")
