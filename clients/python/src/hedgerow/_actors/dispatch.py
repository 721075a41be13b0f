"""Passes each message of an actor to its method, and turns the rejection of a bad call into the caller's error."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .._errors import HedgerowError, RejectedError
from .._rejected import Rejected
from .._states.alterations import unknown_field_alterations
from .._states.converters import MisfitError
from .._states.field_warnings import FieldWarnings
from .._states.json_text import check_depth, name_of, parse_tree
from .method_json import INVALID_CALL, UNKNOWN_METHOD, MethodJson, invalid_call_error
from .unset_fields import UnsetFields, parse_unset_fields

_CALL_FIELDS = ("method", "args", "unset")
_CALL_LEVELS = 2
"""The levels of a call around each argument: its object, and the list `args`."""
_CALL_FIX = 'send JSON such as {"method":"NAME","args":[]}'
_ERROR_CODES = {UNKNOWN_METHOD: "no_handler", INVALID_CALL: "invalid_argument"}


class MethodDispatcher:
    """Handles an actor's messages: `dispatch` or `dispatch_async` calls the method that a message names."""

    def __init__(self) -> None:
        self._methods: dict[str, MethodJson] = {}
        self._warnings = FieldWarnings()

    @property
    def method_names(self) -> list[str]:
        return list(self._methods)

    def add(self, method: MethodJson) -> None:
        if (other := self._methods.setdefault(method.name, method)).function is not method.function:
            raise TypeError(f"{other.title} and {method.title} both have the name {method.name!r}: rename one")

    def dispatch(self, actor: object, data: bytes, step: object) -> str:
        method, args, unset = self._parse(data)
        return method.encode_result(method.invoke(actor, step, args, unset), unset is not None)

    async def dispatch_async(self, actor: object, data: bytes, step: object) -> str:
        method, args, unset = self._parse(data)
        return method.encode_result(await method.invoke(actor, step, args, unset), unset is not None)

    def title_of(self, data: bytes) -> str | None:
        """Returns the name of the message's method, such as "Auction.bid". None if the message calls no method."""
        try:
            return self._parse(data)[0].title
        except Rejected:
            return None

    def _parse(self, data: bytes) -> tuple[MethodJson, list[Any], UnsetFields | None]:
        try:
            check_depth(text := data.decode(), _CALL_LEVELS)
            call = parse_tree(text)
        except MisfitError as misfit:
            raise invalid_call_error(misfit, "an argument") from None
        except ValueError, RecursionError:
            call = None
        name, args = (call.get("method"), call.get("args", [])) if type(call) is dict else (None, None)
        if type(name) is not str or type(args) is not list:
            raise Rejected(INVALID_CALL, f"the message is no call: {_CALL_FIX}")
        if (method := self._methods.get(name)) is None:
            methods = ", ".join(self._methods)
            raise Rejected(UNKNOWN_METHOD, f"the actor has no method {name_of([name])}: call one of {methods}")
        if len(call) == 2 and "args" in call:
            return method, args, None
        try:
            self._check_further_fields(method, call)
            return method, args, parse_unset_fields(call["unset"]) if "unset" in call else None
        except MisfitError as misfit:
            raise invalid_call_error(misfit, f"the call of {method.title}") from None

    def _check_further_fields(self, method: MethodJson, call: dict[str, Any]) -> None:
        """Refuses a call with a misspelled "args", and warns of other unknown fields.

        Arguments under "Args" or "kwargs" would otherwise be ignored in silence, and the parameters would keep their
        defaults.
        """
        unknown = [name for name in call if name not in _CALL_FIELDS]
        for each in unknown_field_alterations("a call", call, unknown, () if "args" in call else ["args"]):
            if each.is_misspelled:
                raise MisfitError(each.problem, *each.path, fix=_CALL_FIX)
            self._warnings.warn_of_alteration(f"the call of {method.title}", each._replace(fix=_CALL_FIX), call)


@contextmanager
def translating_refusals(key: str) -> Iterator[None]:
    """Turns the rejection of an unknown method into `no_handler`, and that of an invalid call into `invalid_argument`.

    `MethodDispatcher` sends both as rejections. Without this, a caller could mistake them for a `RejectedError` from
    the actor's own method.
    """
    try:
        yield
    except RejectedError as error:
        if (code := _ERROR_CODES.get(error.rejection.code)) is None:
            raise
        raise HedgerowError(code, f"the owner of {key!r} has refused the call, since {error.rejection.text}") from None
