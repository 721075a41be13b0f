"""Counts its visits in an actor, and runs a job each minute. Any number of copies can run."""

import os
from dataclasses import dataclass
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import hedgerow


@hedgerow.actor("pages/")
@dataclass
class Page:
    visits: int = 0

    @hedgerow.method
    def visit(self, step: hedgerow.Step) -> int:
        self.visits += 1
        return self.visits


class VisitHandler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            visits = cluster.actor(Page, "home").call(Page.visit)
        except hedgerow.HedgerowError as error:
            self.send_error(HTTPStatus.SERVICE_UNAVAILABLE, explain=error.message)
            return
        self.send_response(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(f"visit {visits}\n".encode())


def report(run: hedgerow.Run) -> None:
    print(f"{cluster.actor(Page, 'home').state().visits} visits until {run.time:%H:%M}")


server, token = os.environ["HEDGEROW_SERVER"], os.environ["HEDGEROW_TOKEN"]
with hedgerow.attach(server, token=token, actors=[Page], close_on_signal=True) as cluster:
    cluster.schedule("report", "* * * * *", report)
    with ThreadingHTTPServer(("", 3000), VisitHandler) as listener:
        listener.serve_forever()
