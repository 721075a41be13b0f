"""A layer for Django Channels that follows the setting `HEDGEROW`."""

from collections.abc import Callable, Coroutine
from typing import Any

from ..channels import GAP_GROUP, HedgerowChannelLayer
from ._settings import read_settings
from ._test_runs import is_testing

__all__ = ["GAP_GROUP", "ChannelLayer"]


class ChannelLayer(HedgerowChannelLayer):
    """In tests it calls no node, and reaches only the consumers of its own process."""

    def __init__(self, **config: Any) -> None:
        found = read_settings()
        super().__init__(**{"addresses": found.addresses, **found.client_options, **config})

    async def _run(self, call: Callable[[], Coroutine[Any, Any, None]]) -> None:
        if not is_testing():
            await super()._run(call)
