"""Random types and values: the next step sees what a step has left, or there is an error or a warning."""

from typing import Any

import pytest
from random_values import SEEDS, Generator, behavior_of

import hedgerow
from hedgerow.testing import OfflineKey


def outcome_of(seed: str, doubtful_share: float, caplog: pytest.LogCaptureFixture) -> str:
    shape, seen = Generator(seed, doubtful_share).record(2), list[object]()
    left = shape.draw()

    def on_message(state: Any, data: bytes, _: hedgerow.Step) -> None:
        seen.append(behavior_of(state))
        for name in type(state).__annotations__ if data else ():
            setattr(state, name, getattr(left, name))

    key = OfflineKey(hedgerow.KeyState(shape.annotation, on_message=on_message))
    caplog.clear()
    try:
        key.send("change")
    except hedgerow.HandlerFailedError as error:
        return "error" if "the new state of 'offline' cannot be stored" in error.message else error.message
    key.send("")
    return "warning" if caplog.messages else "same" if seen[1] == behavior_of(left) else "silent change"


def outcomes(doubtful_share: float, caplog: pytest.LogCaptureFixture) -> dict[str, str]:
    """One seed for each outcome."""
    return {outcome_of(seed, doubtful_share, caplog): seed for seed in SEEDS}


def test_a_sound_value_returns_without_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    assert (found := outcomes(0, caplog)).keys() == {"same"}, found


def test_no_doubtful_value_changes_in_silence(caplog: pytest.LogCaptureFixture) -> None:
    assert (found := outcomes(0.15, caplog)).keys() == {"same", "warning", "error"}, found


def test_control_without_the_comparison_values_change_in_silence(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hedgerow._states.state_json.differences_after", lambda *_: ())
    assert "silent change" in outcomes(0.15, caplog)
