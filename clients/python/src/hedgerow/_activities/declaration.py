"""One activity of an actor's class: its checked functions, and the JSON of its input and result."""

from collections.abc import Callable, Mapping
from functools import partial
from inspect import Parameter
from typing import Any, cast

from .._actors.call_value import CallValue
from .._actors.signatures import may_be_annotated_as, value_type_for
from .._arguments import check_callable
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._rejected import Rejected
from .._states.converters import MisfitError
from .._states.hints import signature_of
from .._states.json_text import check_depth, describe, fix_of, parse_tree
from .._states.step import Step
from .decorator import ActivityOptions
from .limits import DEFAULT_MAX_CONCURRENT, MAX_ACTIVITY_BYTES, RESULT_TOO_LARGE
from .types import Activity, ActivityFailure, EndedActivity

_POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)


class DeclaredActivity:
    """`endings` has the methods `done` and `failed`, by those words. Raises TypeError for an unfit function."""

    def __init__(self, kind: type, function: Any, endings: Mapping[str, Callable[..., object]]) -> None:
        self.options: ActivityOptions = function._activity_options
        self.name = self.options.policy.name
        self.title = title = f"{kind.__name__}.{self.name}"
        self.endings = endings
        self.default_max_concurrent = DEFAULT_MAX_CONCURRENT
        self.late_fix = "call activity.raise_if_lost() in long work"
        """The advice for a function that outlasts its signal."""
        self.is_offered = True
        """If false, this process starts and ends the activity, and leaves its attempts to others."""
        self._function = function
        check_callable(**{title: function})
        parameters = _positional_parameters(function)
        if len(parameters) not in (1, 2) or not may_be_annotated_as(Activity, kind, function, parameters[0]):
            raise TypeError(f"{title} has other parameters: take activity: hedgerow.Activity, and at most one input")
        self._input: CallValue | None = None
        if len(parameters) == 2:
            whole, annotation = f"the input of {title}", parameters[1].annotation
            if annotation is Parameter.empty:
                raise TypeError(f"{whole} has no annotation: give it a type, or Any for plain JSON")
            self._input = CallValue(whole, value_type_for(kind, function, annotation, whole), is_argument=True)
        whole, annotation = f"the result of {title}", signature_of(function).return_annotation
        returned = Any if annotation is Parameter.empty else annotation
        self._result = CallValue(whole, value_type_for(kind, function, returned, whole))
        self._takes_activity = {word: _takes_activity(kind, word, method) for word, method in endings.items()}

    def dump_input(self, value: object) -> str:
        """Raises TypeError for a value of another type, and ValueError for one that is too large."""
        if self._input is not None:
            return _dump(self._input, value, ValueError)
        if value is not None:
            raise TypeError(f"{self.title} takes no input: pass none, or add a parameter")
        return "null"

    def load_input(self, text: str) -> Any:
        """Raises ValueError."""
        return None if self._input is None else _load(self._input, text)

    def dump_result(self, value: object) -> str:
        """Raises TypeError for a value of another type, and `Rejected` for one that is too large."""
        return _dump(self._result, value, partial(Rejected, RESULT_TOO_LARGE))

    def run(self, activity: Activity[Any], input: str) -> Any:
        return self._function(activity) if self._input is None else self._function(activity, self.load_input(input))

    def end(self, actor: object, step: Step[Any], end: pb.ActivityEnd) -> object:
        """Calls `done` or `failed`."""
        assert end.outcome is not None
        word, outcome = ending_word_of(end), end.outcome.value
        if word not in self.endings:
            raise RuntimeError(f"{self.title} has no method for its end: add one with @{self.name}.{word}")
        argument = _load(self._result, outcome) if isinstance(outcome, str) else _failure_of(outcome)
        if not self._takes_activity[word]:
            return self.endings[word](actor, step, argument)
        return self.endings[word](actor, step, argument, EndedActivity(end.id, end.name, self.load_input(end.input)))


def ending_word_of(end: pb.ActivityEnd) -> str:
    return "done" if end.outcome is not None and end.outcome.field == "result" else "failed"


def _positional_parameters(function: Callable[..., object]) -> list[Parameter]:
    """Returns none if the function has a parameter of another kind."""
    parameters = list(signature_of(function).parameters.values())
    return parameters if all(each.kind in _POSITIONAL for each in parameters) else []


def _takes_activity(kind: type, word: str, method: Callable[..., object]) -> bool:
    """Checks the parameters of a `done` or `failed`, and returns whether it takes the `EndedActivity`."""
    title, parameters = f"{kind.__name__}.{method.__name__}", _positional_parameters(method)
    check_callable(**{title: method})
    if len(parameters) not in (3, 4) or not may_be_annotated_as(Step, kind, method, parameters[1]):
        outcome = "the result" if word == "done" else "failure: hedgerow.ActivityFailure"
        fix = f"take self, step: hedgerow.Step, {outcome}, and optionally activity: hedgerow.EndedActivity"
        raise TypeError(f"{title} has other parameters: {fix}")
    return len(parameters) == 4


def _dump(declared: CallValue, value: object, size_error: Callable[[str], Exception]) -> str:
    try:
        text = declared.dump(value)
    except (MisfitError, RecursionError) as error:
        fix = fix_of(error, "give a value of the annotated type")
        raise TypeError(f"{describe(error, declared.name)}: {fix}") from None
    if (size := len(text.encode())) > MAX_ACTIVITY_BYTES:
        problem = f"{declared.name} has {size} bytes of JSON, and the limit is {MAX_ACTIVITY_BYTES}"
        raise size_error(f"{problem}: store the data elsewhere, and give its id")
    return text


def _load(declared: CallValue, text: str) -> Any:
    try:
        check_depth(text)
        return declared.load(parse_tree(text))
    except (MisfitError, RecursionError) as error:
        fix = fix_of(error, "declare a type that also accepts the stored value")
        raise ValueError(f"{describe(error, declared.name)}: {fix}") from None


def _failure_of(failure: pb.ActivityFailure) -> ActivityFailure:
    return ActivityFailure(
        reason=cast(Any, failure.reason),
        message=failure.message,
        code=failure.code,
        has_begun=failure.has_begun,
        attempts=failure.attempts,
    )
