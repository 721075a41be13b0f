"""A service that listens at once, and is ready when all its actors are served. Needs `hedgerow dev`."""

from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import hedgerow


@hedgerow.actor("visits/")
@dataclass
class Visits:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step) -> int:
        self.count += 1
        return self.count


@hedgerow.actor("likes/")
@dataclass
class Likes:
    count: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step) -> int:
        self.count += 1
        return self.count


node = hedgerow.attach("http://127.0.0.1:9090", actors=[Visits, Likes], background=True, close_on_signal=True)


class Probes(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(503 if self.path == "/ready" and not node.is_ready else 200)
        self.end_headers()


ThreadingHTTPServer(("", 3000), Probes).serve_forever()
