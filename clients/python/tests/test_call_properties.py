"""Random types and values: a call carries its argument and result whole, or there is an error or a warning."""

import json
import random
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any

import pytest
from echo import Echo
from random_values import SEEDS, Generator, behavior_of

import hedgerow

Log = pytest.LogCaptureFixture


def outcomes(outcome_of: Callable[..., str | None], *arguments: object) -> dict[str, str]:
    """One seed for each outcome."""
    return {outcome: seed for seed in SEEDS if (outcome := outcome_of(seed, *arguments))}


def outcome_of_echo(seed: str, doubtful_share: float, caplog: Log) -> str:
    shape = Generator(seed, doubtful_share).record(2)
    echo, value = Echo(shape.annotation), shape.draw()
    caplog.clear()
    try:
        result = echo.call(value)
    except TypeError as error:
        return "error" if "of the argument 'value'" in str(error) and not echo.received else str(error)
    sent, *arrived = (behavior_of(each, with_unset=True) for each in (value, echo.received[0], result))
    return "warning" if caplog.messages else "same" if arrived == [sent, sent] else "silent change"


def test_a_sound_value_arrives_and_returns_without_a_warning(caplog: Log) -> None:
    assert (found := outcomes(outcome_of_echo, 0, caplog)).keys() == {"same"}, found


def test_no_doubtful_value_changes_in_silence(caplog: Log) -> None:
    assert (found := outcomes(outcome_of_echo, 0.15, caplog)).keys() == {"same", "warning", "error"}, found


@pytest.mark.parametrize("check", ["call_value.differences_after", "method_json.mark_unset"])
def test_control_without_a_check_values_change_in_silence(
    check: str, caplog: Log, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(f"hedgerow._actors.{check}", lambda *_: ())
    assert any(outcome_of_echo(seed, 0.15, caplog) == "silent change" for seed in SEEDS)


def containers_of(tree: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    if isinstance(tree, dict | list):
        yield path, tree
        for name, item in tree.items() if isinstance(tree, dict) else enumerate(tree):
            yield from containers_of(item, f"{path}{name}.")


def make_mistake(tree: object, mistake: str, choose: Callable[[list[Any]], Any]) -> str | None:
    """Changes the tree as a sender with another type would. Returns the path to name, or None if it has no place."""
    if mistake == "length":
        pairs = [(path, each) for path, each in containers_of(tree) if isinstance(each, list) and each[:1] == ["pair"]]
        if not pairs:
            return None
        path, pair = choose(pairs)
        pair[1:] = choose([[], [pair[1], pair[1]]])
        return str(path[:-1])
    path, record = choose([(path, each) for path, each in containers_of(tree) if "field_0" in each])
    name = choose([name for name in record if name != "field_tag"])
    if mistake == "unknown":
        record["later"] = [record[name]]
        return f"{path}later"
    record[choose([name.title(), name.replace("_", ""), name.replace("_", "-")])] = record.pop(name)
    return f"{path}{name}"


@cache
def sound_call_of(seed: str) -> tuple[object, str]:
    """A type, and a call with one of its values. Most of the tests' time is that of making the types."""
    shape = Generator(seed, 0).record(2)
    return shape.annotation, Echo(shape.annotation).method.encode_call([shape.draw()], {})


def outcome_of_mistake(seed: str, mistake: str, place: str, caplog: Log) -> str | None:
    annotation, call = sound_call_of(seed)
    echo, (tree,) = Echo(annotation), json.loads(call)["args"]
    if (path := make_mistake(tree, mistake, random.Random(seed).choice)) is None:
        return None
    caplog.clear()
    try:
        for _ in range(2):
            echo.call_with_json(tree) if place == "argument" else echo.result_of_json(tree)
    except hedgerow.HedgerowError as error:
        return error.code if names(error.message, path) and not echo.received else error.message
    if not caplog.messages:
        return "silent"
    return "one warning" if [names(each, path) for each in caplog.messages] == [True] else caplog.text


def names(message: str, path: str) -> bool:
    return f"the field {repr(path[:100])[:-1]}" in message


def test_a_mistake_at_any_depth_is_named_with_its_path(caplog: Log) -> None:
    for mistake, place, expected in [
        ("spelling", "argument", "invalid_argument"),
        ("length", "argument", "invalid_argument"),
        ("unknown", "argument", "invalid_argument"),
        ("spelling", "result", "one warning"),
        ("length", "result", "outcome_unknown"),
        ("unknown", "result", "one warning"),
    ]:
        assert (found := outcomes(outcome_of_mistake, mistake, place, caplog)).keys() == {expected}, (mistake, found)


@pytest.mark.parametrize("module", ["record_converters", "model_converter"])
def test_control_without_a_check_a_misspelled_field_is_dropped_in_silence(
    module: str, caplog: Log, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(f"hedgerow._states.{module}.unknown_field_alterations", lambda *_, **__: ())
    assert any(outcome_of_mistake(seed, "spelling", "argument", caplog) == "silent" for seed in SEEDS)
