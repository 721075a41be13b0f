"""The JSON of the calls and replies of one method."""

from collections.abc import Callable, Mapping, Sequence
from inspect import Parameter
from typing import Any

from .._errors import HedgerowError
from .._rejected import Rejected
from .._states.converters import Converter, Decoding, Encoding, MisfitError
from .._states.differences import differences_after
from .._states.field_warnings import FieldWarnings
from .._states.json_text import describe, dump_tree, parse_tree, text_of
from .signatures import converter_for, sender_signature

UNKNOWN_METHOD = "hedgerow.unknown_method"
INVALID_CALL = "hedgerow.invalid_call"


class _Value:
    """One parameter, or the result."""

    def __init__(self, name: str, converter: Converter) -> None:
        self.name = name
        """For errors and warnings."""
        self.converter = converter
        self._warnings = FieldWarnings()

    def dump(self, value: object) -> str:
        """Raises `MisfitError` and RecursionError."""
        if type(value) in self.converter.plain:
            return text_of(value)
        tree = self.converter.encode(value, encoding := Encoding())
        for difference in differences_after(self.converter, value, tree, encoding):
            self._warnings.warn_of_difference(self.name, difference)
        return text_of(tree)

    def dump_argument(self, value: object) -> str:
        try:
            return self.dump(value)
        except (MisfitError, RecursionError) as error:
            raise TypeError(f"{describe(error, self.name)}: give a value of the annotated type") from None


class MethodJson:
    """It prepares all converters at the declaration. Raises TypeError for a signature that has no JSON."""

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
        self._result = _Value(whole := f"the result of {title}", converter_for(kind, function, returned, whole))

    def encode_call(self, args: Sequence[object], kwargs: Mapping[str, object]) -> str:
        """Omits the last arguments that the sender has not given, so the owner's defaults apply. Raises TypeError."""
        if kwargs or not self._min_count <= len(args) <= self._max_positional:
            args = self._bind(args, kwargs)
        texts = ",".join([each.dump_argument(value) for each, value in zip(self._arguments, args, strict=False)])
        return f'{{"method":{dump_tree(self.name)},"args":[{texts}]}}'

    def invoke(self, actor: object, step: object, args: list[Any]) -> Any:
        """Decodes `args` in place, and calls the function. Raises `Rejected` before that if they do not fit."""
        if not self._min_count <= len(args) <= len(self._arguments):
            raise self._count_rejection(len(args))
        for index, tree in enumerate(args):
            argument = self._arguments[index]
            if type(tree) not in argument.converter.plain:
                try:
                    args[index] = argument.converter.decode(tree, Decoding())
                except (MisfitError, RecursionError) as error:
                    raise Rejected(INVALID_CALL, describe(error, argument.name)) from None
        if len(args) <= self._max_positional:
            return self.function(actor, step, *args)
        keywords = dict(zip(self._keywords, args[self._max_positional :], strict=False))
        return self.function(actor, step, *args[: self._max_positional], **keywords)

    def encode_result(self, result: object) -> str:
        """Raises ValueError."""
        try:
            return self._result.dump(result)
        except (MisfitError, RecursionError) as error:
            problem = f"the step has stored nothing, since {describe(error, self._result.name)}"
            raise ValueError(f"{problem}: return a value of the annotated type") from None

    def decode_result(self, key: str, reply: bytes) -> Any:
        """Raises `handler_failed`."""
        try:
            try:
                tree = parse_tree(reply.decode()) if reply else None
            except ValueError:
                raise MisfitError("is no JSON") from None
            return self._result.converter.decode(tree, Decoding())
        except (MisfitError, RecursionError) as error:
            problem = f"the step of {key!r} was stored, but {describe(error, self._result.name)}"
            raise HedgerowError("outcome_unknown", f"{problem}: declare the method as its owner does") from None

    def _argument_of(self, kind: type, parameter: Parameter) -> _Value:
        whole = f"the parameter {parameter.name!r} of {self.title}"
        if parameter.annotation is parameter.empty:
            raise TypeError(f"{whole} has no annotation: give it a type, or Any for plain JSON")
        converter = converter_for(kind, self.function, parameter.annotation, whole)
        if parameter.default is not parameter.empty:
            _Value(f"the default of {whole}", converter).dump_argument(parameter.default)
        return _Value(f"the argument {parameter.name!r} of {self.title}", converter)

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
