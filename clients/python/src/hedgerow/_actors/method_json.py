"""The JSON of the calls and replies of one method."""

from collections.abc import Callable, Mapping, Sequence
from inspect import Parameter
from typing import Any

from .._errors import HedgerowError
from .._rejected import Rejected
from .._states.converters import MisfitError
from .._states.json_text import check_depth, describe, dump_tree, fix_of, parse_first_tree, parse_tree
from .call_value import CallValue
from .signatures import sender_signature, value_type_for
from .unset_fields import UnsetFields, mark_unset, parse_unset_fields

UNKNOWN_METHOD = "hedgerow.unknown_method"
INVALID_CALL = "hedgerow.invalid_call"


class MethodJson:
    """Encodes and decodes the calls and results of one method. Raises TypeError for a type that JSON cannot hold."""

    def __init__(self, kind: type, name: str, function: Callable[..., Any]) -> None:
        self.name = name
        self.function = function
        self.title = title = f"{kind.__name__}.{function.__name__}"
        self._signature = signature = sender_signature(kind, function)
        self._parameters = list(signature.parameters.values())
        self._arguments = [self._argument_of(kind, each) for each in self._parameters]
        required = [number for number, each in enumerate(self._parameters, 1) if each.default is each.empty]
        self._min_count = max(required, default=0)
        self._keywords = [each.name for each in self._parameters if each.kind is each.KEYWORD_ONLY]
        self._max_positional = len(self._parameters) - len(self._keywords)
        returned = Any if signature.return_annotation is signature.empty else signature.return_annotation
        self._result = CallValue(whole := f"the result of {title}", value_type_for(kind, function, returned, whole))
        self._has_models = any(each.has_models for each in (*self._arguments, self._result))

    def encode_call(self, args: Sequence[object], kwargs: Mapping[str, object], *, is_stable: bool = False) -> str:
        """Returns the message of a call. Raises TypeError for arguments that do not fit the method.

        Trailing arguments that the caller has not given are omitted, so the process that runs the method applies its
        own defaults. A call from `with_id` needs `is_stable`, which sorts its sets. The node compares each retry with
        the first call of that id, and would refuse a retry from a process that orders a set differently.
        """
        if kwargs or not self._min_count <= len(args) <= self._max_positional:
            args = self._bind(args, kwargs)
        unset: UnsetFields = {}
        arguments = self._arguments
        texts = ",".join([_dump_argument(arguments[n], value, unset, n, is_stable) for n, value in enumerate(args)])
        entries = sorted(unset.items(), key=repr) if is_stable else list(unset.items())
        further = f',"unset":{dump_tree(entries)}' if self._has_models else ""
        return f'{{"method":{dump_tree(self.name)},"args":[{texts}]{further}}}'

    def invoke(self, actor: object, step: object, args: list[Any], unset: UnsetFields | None) -> Any:
        """Decodes `args` in place, and calls the function. Raises `Rejected` before that if they do not fit."""
        if not self._min_count <= len(args) <= len(self._arguments):
            raise self._count_rejection(len(args))
        for index, tree in enumerate(args):
            argument = self._arguments[index]
            if type(tree) not in argument.plain:
                try:
                    args[index] = argument.load(tree)
                    if unset and argument.has_models:
                        mark_unset(args[index], tree, unset, (index,))
                except (MisfitError, RecursionError) as error:
                    raise invalid_call_error(error, argument.name) from None
        if len(args) <= self._max_positional:
            return self.function(actor, step, *args)
        keywords = dict(zip(self._keywords, args[self._max_positional :], strict=False))
        return self.function(actor, step, *args[: self._max_positional], **keywords)

    def encode_result(self, result: object, with_unset: bool) -> str:
        """Returns the reply for a result.

        With `with_unset`, a second line lists the fields that its pydantic models leave unset. Raises ValueError if the
        result does not fit its type.
        """
        try:
            if not with_unset:
                return self._result.dump(result)
            unset: UnsetFields = {}
            text = self._result.dump(result, unset)
            return f"{text}\n{dump_tree(list(unset.items()))}" if unset else text
        except (MisfitError, RecursionError) as error:
            problem = f"the step has stored nothing, since {describe(error, self._result.name)}"
            raise ValueError(f"{problem}: {fix_of(error, 'return a value of the annotated type')}") from None

    def decode_result(self, key: str, reply: bytes) -> Any:
        """Decodes a reply. Raises `outcome_unknown` if it does not fit the result's type.

        That code keeps the caller from assuming that nothing has happened: the method's changes are already stored.
        """
        try:
            tree, unset = _parse_reply(reply)
            if type(tree) in self._result.plain:
                return tree
            result = self._result.load(tree)
            if unset:
                mark_unset(result, tree, unset)
            return result
        except (MisfitError, RecursionError) as error:
            problem = f"the step of {key!r} was stored, but {describe(error, self._result.name)}"
            fix = fix_of(error, "declare the method as its owner does")
            raise HedgerowError("outcome_unknown", f"{problem}: {fix}") from None

    def _argument_of(self, kind: type, parameter: Parameter) -> CallValue:
        whole = f"the parameter {parameter.name!r} of {self.title}"
        if parameter.annotation is parameter.empty:
            raise TypeError(f"{whole} has no annotation: give it a type, or Any for plain JSON")
        value_type = value_type_for(kind, self.function, parameter.annotation, whole)
        if parameter.default is not parameter.empty:
            _dump_argument(CallValue(f"the default of {whole}", value_type), parameter.default, None, 0)
        return CallValue(f"the argument {parameter.name!r} of {self.title}", value_type, is_argument=True)

    def _bind(self, args: Sequence[object], kwargs: Mapping[str, object]) -> list[object]:
        try:
            given = self._signature.bind(*args, **kwargs).arguments
        except TypeError as error:
            raise TypeError(f"the call of {self.title} is wrong ({error}): pass the arguments after the step") from None
        count = max((n for n, each in enumerate(self._parameters, 1) if each.name in given), default=0)
        return [given.get(each.name, each.default) for each in self._parameters[:count]]

    def _count_rejection(self, count: int) -> Rejected:
        maximum, names = len(self._parameters), ", ".join(each.name for each in self._parameters)
        expected = str(maximum) if self._min_count == maximum else f"{self._min_count} to {maximum}"
        noun = "argument" if expected == "1" else "arguments"
        return Rejected(INVALID_CALL, f"{self.name}({names}) takes {expected} {noun}, but the call has {count}")


def invalid_call_error(error: MisfitError | RecursionError, whole: str) -> Rejected:
    fix = fix_of(error, "")
    return Rejected(INVALID_CALL, describe(error, whole) + (fix and f": {fix}"))


def _dump_argument(
    argument: CallValue, value: object, unset: UnsetFields | None, index: int, is_stable: bool = False
) -> str:
    try:
        return argument.dump(value, unset, (index,), is_stable)
    except (MisfitError, RecursionError) as error:
        fix = fix_of(error, "give a value of the annotated type")
        raise TypeError(f"{describe(error, argument.name)}: {fix}") from None


def _parse_reply(reply: bytes) -> tuple[object, UnsetFields | None]:
    """Returns the reply's parsed JSON, and the unset fields from its second line. Raises `MisfitError`."""
    check_depth(reply.decode(errors="replace"))
    try:
        tree, rest = parse_first_tree(reply.decode()) if reply else (None, "")
        return tree, parse_unset_fields(parse_tree(rest)) if rest else None
    except ValueError, MisfitError:
        raise MisfitError("is no JSON") from None
