"""Logs why an attached process cannot use its node."""

from .._errors import HedgerowError
from .._log import logger
from .._transport.block_meter import is_caused_by_block
from .._transport.retry_rules import is_transient


class OutageLog:
    """Logs the first error of an outage, and each refusal that differs from the error before it."""

    def __init__(self, address: str) -> None:
        self.last_error: HedgerowError | None = None
        """None outside an outage."""
        self._address = address

    def add(self, error: HedgerowError) -> None:
        if is_caused_by_block(error):  # no outage; the grants log their own loss
            if error.code == "claim_lost":
                logger.warning("the process attaches again: %s", error)
            return
        previous, self.last_error = self.last_error, error
        if is_transient(error):
            if previous is None:
                logger.warning("the process waits for its node at %s: %s", self._address, error)
        elif previous is None or previous.code != error.code:
            logger.warning("%s has refused the process, which tries again: %s", self._address, error)

    def end_outage(self) -> None:
        if self.last_error is not None:
            self.last_error = None
            logger.info("the process is attached to %s", self._address)
