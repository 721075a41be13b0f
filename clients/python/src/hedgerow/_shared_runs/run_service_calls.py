"""Calls RunService, whose requests each serve many schedules."""

import math
from collections.abc import Awaitable

from .._errors import HedgerowError
from .._log import logger
from .._runtime.clock import now
from .._transport.calls import Calls
from .._transport.connection import Connection, Method
from .._transport.refusals import REFUSAL_CODES
from .._transport.retry_rules import is_outside_scope, lacks_route
from .._transport.service import Request, Response

_REFUSED_TIME = 60
"""Seconds without shared requests after an address has refused one."""


class RunServiceCalls:
    """A refusal may concern only one schedule, or only the request's size, so each schedule then makes its own."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._refused_until = -math.inf
        self._has_warned = False
        """Whether a refusal has been logged since the last successful call."""

    @property
    def is_refused(self) -> bool:
        """Whether the address has refused RunService within the last minute."""
        return now() < self._refused_until

    async def call(
        self,
        method: Method[Request, Awaitable[Response]],
        request: Request,
        timeout: float,
        only_at: Connection | None = None,
    ) -> Response | None:
        """Returns None if the request is refused. With `only_at` the call makes a single attempt, at that address."""
        try:
            if only_at is None:
                response = await self._calls.call(method, request, "read", timeout)
            else:
                response = await only_at.call(method, request, timeout, self._calls.closed, None)
        except HedgerowError as error:
            if not _is_refusal(error):
                raise
            # This error may only say that the client's access token does not allow one schedule of the request.
            # Other requests can then still be shared.
            if not is_outside_scope(error):
                self._refuse(error)
            return None
        self._has_warned = False
        return response

    def _refuse(self, error: HedgerowError) -> None:
        self._refused_until = now() + _REFUSED_TIME
        if not self._has_warned:
            logger.warning("the requests that schedules share are refused, so each schedule makes its own: %s", error)
        self._has_warned = True


def _is_refusal(error: HedgerowError) -> bool:
    """Whether the error is a refusal that no outage explains.

    A proxy's 404 may come from an outage, since Traefik sends it while no pod is ready.
    """
    return error.code in REFUSAL_CODES and not lacks_route(error)
