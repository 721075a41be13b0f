"""Runs the table's actions on Python's offline actor. With the argument `asyncio`, the actor's method is async."""

import asyncio
import json
import sys
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

import hedgerow
from hedgerow.testing import OfflineActor

HOUR = 3600
POLICIES: dict[str, dict[str, Any]] = {
    "a": {},
    "b": {},
    "twice": {"attempts": 2, "first_pause": 0.04},
    "quick": {"first_pause": 0.04, "longest_pause": 0.1},
    "eager": {"longest_pause": 0.04},
    "slow": {"first_pause": HOUR, "longest_pause": 5 * HOUR},
    "daily": {"first_pause": 24 * HOUR},
}
START = datetime.fromtimestamp(0, UTC)
MILLISECOND = timedelta(milliseconds=1)
MAX_LISTED = 20

Step = hedgerow.Step[Any]
attempts: list[tuple[str, int, int]] = []


@dataclass
class State:
    count: int = 0
    scripts: dict[str, str] = field(default_factory=dict)


def follow(state: State, step: Step, script: str) -> str:
    for word in script.split():
        verb, name, rest = [*word.split(":", 2), "", ""][:3]
        match verb:
            case "set":
                step.set_alarm(int(rest) * MILLISECOND, ALARMS.get(name))
            case "past":
                step.set_alarm_at(step.time - MILLISECOND, ALARMS.get(name))
            case "cancel":
                step.cancel_alarm(ALARMS.get(name))
            case "on":
                state.scripts[name] = rest.replace(",", " ")
            case "add":
                state.count += 1
            case "delete":
                step.delete()
            case "huge":
                return "x" * 70_000
            case "reject-below" if state.count < int(name):
                raise hedgerow.Rejected("below")
            case "fail-until" if step.attempt >= int(name):
                pass
            case "fail-below" if state.count >= int(name):
                pass
            case "fail" | "fail-until" | "fail-below":
                raise OSError("failing on purpose")
    return str(state.count)


def pending(state: State, step: Step) -> str:
    times = {"plain": step.alarm_time, **{name: step.alarm_time_of(name) for name in POLICIES}}
    return " ".join(sorted(f"{name}:{(time - step.time) // MILLISECOND}" for name, time in times.items() if time))


async def follow_async(state: State, step: Step, script: str) -> str:
    await asyncio.sleep(0)
    return follow(state, step, script)


async def pending_async(state: State, step: Step) -> str:
    return pending(state, step)


def handler_of(name: str) -> Any:
    def handle(state: State, step: Step) -> None:
        attempts.append((name, step.attempt, (step.time - START) // MILLISECOND))
        follow(state, step, state.scripts.get(name, ""))

    async def handle_async(state: State, step: Step) -> None:
        handle(state, step)

    handler = handle_async if IS_ASYNC else handle
    handler.__name__ = name
    return handler


IS_ASYNC = sys.argv[1:] == ["asyncio"]
ALARMS: dict[str, Any] = {name: hedgerow.alarm(**policy)(handler_of(name)) for name, policy in POLICIES.items()}
FOLLOW: Any = hedgerow.method(follow_async) if IS_ASYNC else hedgerow.method(follow)
PENDING: Any = hedgerow.method(pending_async) if IS_ASYNC else hedgerow.method(pending)
MEMBERS = {FOLLOW.__name__: FOLLOW, PENDING.__name__: PENDING, "on_alarm": handler_of("plain"), **ALARMS}
Scripted: Any = hedgerow.actor("scripted/")(dataclass(type("Scripted", (State,), MEMBERS)))


def act(scripted: OfflineActor[Any], action: dict[str, Any]) -> object:
    match action["do"]:
        case "pending":
            return scripted.call(PENDING)
        case "pass":
            scripted.pass_time(action["ms"] * MILLISECOND)
        case "ring":
            scripted.ring_alarm(ALARMS.get(action["name"]))
        case "call" if "id" in action:
            ttl = action["ttlMs"] * MILLISECOND if "ttlMs" in action else None
            return scripted.with_id(action["id"], ttl).call(FOLLOW, action["script"])
        case "call":
            return scripted.call(FOLLOW, action["script"])
    return "ok"


def outcome_of(scripted: OfflineActor[Any], action: dict[str, Any]) -> dict[str, object]:
    attempts.clear()
    try:
        gives = act(scripted, action)
    except hedgerow.HedgerowError as error:
        gives = error.code
    except ValueError:
        gives = "invalid_argument"
    except RuntimeError as error:
        gives = "endless" if "end the chain of alarms" in str(error) else str(error)
    return {"gives": gives, "fires": attempts[:MAX_LISTED]}


def play(actions: list[dict[str, Any]]) -> list[dict[str, object]]:
    scripted = OfflineActor(Scripted, time=START)
    return [outcome_of(scripted, action) for action in actions]


json.dump([play(actions) for actions in json.load(sys.stdin)], sys.stdout)
