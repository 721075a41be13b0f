"""The worker of WORKER.md for Python."""

import os
import socket
import sys
import time
from dataclasses import dataclass, field
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import hedgerow

PREFIX, POD = sys.argv[1], socket.gethostname()


class Probe(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(HTTPStatus.OK)
        self.end_headers()


@hedgerow.actor(PREFIX)
@dataclass
class Work:
    attempts: list[str] = field(default_factory=list)
    results: list[str] = field(default_factory=list)
    ends_at: int = 0

    @hedgerow.method
    def start(self, step: hedgerow.Step) -> None:
        step.start(Work.work)

    @hedgerow.method
    def end(self, step: hedgerow.Step, at_ms: int) -> None:
        self.ends_at = at_ms

    @hedgerow.method
    def poll(self, step: hedgerow.Step, pod: str, is_first: bool) -> int:
        if is_first:
            self.attempts.append(pod)
        return self.ends_at

    @hedgerow.activity
    @staticmethod
    def work(activity: hedgerow.Activity) -> str:
        own = activity.node.actor(Work, activity.key.removeprefix(PREFIX))
        ends_at = own.call(Work.poll, POD, True)
        while not 0 < ends_at <= time.time() * 1000:
            activity.lost.wait(0.5)
            activity.raise_if_lost()
            ends_at = own.call(Work.poll, POD, False)
        return POD

    @work.done
    def done(self, step: hedgerow.Step, result: str) -> None:
        self.results.append(result)


server, token = os.environ["HEDGEROW_SERVER"], os.environ["HEDGEROW_TOKEN"]
options: dict[str, Any] = {"activity_grace": int(sys.argv[2]) / 1000} if sys.argv[2:] else {}
with hedgerow.attach(server, token=token, actors=[Work], close_on_signal=True, **options):
    ThreadingHTTPServer(("", 3000), Probe).serve_forever()
