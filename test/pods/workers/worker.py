"""The worker of WORKER.md for Python."""

import itertools
import json
import os
import socket
import sys
import time
from dataclasses import dataclass
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import hedgerow


@dataclass
class State:
    writer: str = ""


class Probe(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(HTTPStatus.OK)
        self.end_headers()


def now() -> int:
    return time.time_ns() // 1_000_000


def obey(state: State, order: dict[str, Any], step: hedgerow.Step) -> str:
    step_id, verb = f"{name}#{next(step_numbers)}", order["verb"]
    run = {"id": step_id, "key": step.key, "saw": state.writer, "verb": verb, "at": now()}
    if "id" in order:
        run |= {"message": order["id"], "delayMs": order["delayMs"]}
    os.write(1, f"{json.dumps(run)}\n".encode())
    time.sleep(order.get("waitMs", 0) / 1000)
    if verb != "read":
        state.writer = step_id
    if verb == "set":
        step.set_alarm(order["delayMs"] / 1000)
    if verb == "reject":
        raise hedgerow.Rejected("not_now", step_id)
    return step_id


name = f"{socket.gethostname()}#{now()}"
step_numbers = itertools.count(1)
handlers = hedgerow.KeyState(
    State,
    on_message=lambda state, data, step: obey(state, json.loads(data), step),
    on_alarm=lambda state, step: obey(state, {"verb": "write"}, step),
)
server, token = os.environ["HEDGEROW_SERVER"], os.environ["HEDGEROW_TOKEN"]
with hedgerow.attach(server, token=token, key_states={sys.argv[1]: handlers}, close_on_signal=True):
    ThreadingHTTPServer(("", 3000), Probe).serve_forever()
