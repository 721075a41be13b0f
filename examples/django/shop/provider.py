"""Calls the payment provider at CHARGES_URL, which responds with 402 to a declined card."""

import os
from urllib.error import HTTPError
from urllib.request import Request, urlopen


def charge(seats: int, idempotency_key: str) -> bool:
    """Returns False for a declined card. The provider replays its first result for a key."""
    request = Request(os.environ["CHARGES_URL"], str(seats).encode(), {"Idempotency-Key": idempotency_key})
    try:
        urlopen(request, timeout=30).close()
    except HTTPError as error:
        if error.status != 402:
            raise
        return False
    return True
