"""Passes each message of an actor to its method, and translates the refusals for a sender."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .._errors import HedgerowError, RejectedError
from .._rejected import Rejected
from .._states.json_text import name_of, parse_tree
from .method_json import INVALID_CALL, UNKNOWN_METHOD, MethodJson

_ERROR_CODES = {UNKNOWN_METHOD: "no_handler", INVALID_CALL: "invalid_argument"}


class MethodDispatcher:
    """`dispatch` and `dispatch_async` are the `on_message` of an actor."""

    def __init__(self) -> None:
        self._methods: dict[str, MethodJson] = {}

    def add(self, method: MethodJson) -> None:
        if (other := self._methods.setdefault(method.name, method)).function is not method.function:
            raise TypeError(f"{other.title} and {method.title} both have the name {method.name!r}: rename one")

    def dispatch(self, actor: object, data: bytes, step: object) -> str:
        method, args = self._parse(data)
        return method.encode_result(method.invoke(actor, step, args))

    async def dispatch_async(self, actor: object, data: bytes, step: object) -> str:
        method, args = self._parse(data)
        return method.encode_result(await method.invoke(actor, step, args))

    def _parse(self, data: bytes) -> tuple[MethodJson, list[Any]]:
        try:
            call = parse_tree(data.decode())
        except (ValueError, RecursionError):
            call = None
        name, args = (call.get("method"), call.get("args", [])) if type(call) is dict else (None, None)
        if type(name) is not str or type(args) is not list:
            raise Rejected(INVALID_CALL, 'the message is no call: send JSON such as {"method":"NAME","args":[]}')
        if (method := self._methods.get(name)) is None:
            methods = ", ".join(self._methods)
            raise Rejected(UNKNOWN_METHOD, f"the actor has no method {name_of([name])}: call one of {methods}")
        return method, args


@contextmanager
def translating_refusals(key: str) -> Iterator[None]:
    """Leaves `RejectedError` to the refusals of the program's own methods."""
    try:
        yield
    except RejectedError as error:
        if (code := _ERROR_CODES.get(error.rejection.code)) is None:
            raise
        raise HedgerowError(code, f"the owner of {key!r} has refused the call, since {error.rejection.text}") from None
