"""The steps of DRIVER.md without their waits, for both drivers in Python."""

import itertools
import json
import os
import signal
import sys
import time
from dataclasses import asdict, dataclass
from typing import Any

import hedgerow

Order = dict[str, Any]

step_numbers = itertools.count(1)
ALARM_TIMEOUTS = {"games/": None, "games-a/": 2, "games-b/": 2}


@dataclass
class Game:
    writer: str = ""
    next: str = "write"
    wait_ms: int = 0


def emit(event: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'event': event, **fields})}\n".encode())


def now() -> int:
    return time.time_ns() // 1_000_000


def order_of_alarm(game: Game, step: hedgerow.Step[Any]) -> Order:
    verb = "write" if game.next == "throw" and step.attempt > 1 else game.next
    return {"id": None, "verb": verb, "delayMs": 200, "waitMs": game.wait_ms, "next": "write", "nextWaitMs": 0}


def begin(game: Game, order: Order, step: hedgerow.Step[Any]) -> str:
    step_id = f"{sys.argv[1]}#{next(step_numbers)}"
    ordered = {"message": order["id"], "verb": order["verb"], "delayMs": order["delayMs"]}
    emit("step", id=step_id, key=step.key, saw=game.writer, at=now(), **ordered)
    return step_id


def end(step_id: str, game: Game, order: Order, step: hedgerow.Step[Any]) -> str:
    verb = order["verb"]
    if verb == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    if verb != "read":
        game.writer = step_id
    if verb in ("set", "reject", "throw"):
        game.next, game.wait_ms = order["next"], order["nextWaitMs"]
        step.set_alarm(order["delayMs"] / 1000)
    match verb:
        case "cancel":
            step.cancel_alarm()
        case "delete":
            step.delete()
        case "reject":
            raise hedgerow.Rejected("not_now", step_id)
        case "throw":
            raise RuntimeError("as ordered")
    return step_id


def fields_of(error: hedgerow.HedgerowError) -> dict[str, object]:
    rejection = asdict(error.rejection) if isinstance(error, hedgerow.RejectedError) else None
    return {"code": error.code, "message": str(error), "rejection": rejection}
