"""Counts its visits in a key, and runs a job each minute. Any number of copies can run."""

import os
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import hedgerow


class VisitHandler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            visits = cluster.update("visits", lambda count: str(int(count or 0) + 1))
        except hedgerow.HedgerowError as error:
            self.send_error(HTTPStatus.SERVICE_UNAVAILABLE, explain=error.message)
            return
        self.send_response(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(f"visit {visits.value}\n".encode())


def report(run: hedgerow.Run) -> None:
    visits = cluster.get("visits")
    print(f"{visits.value if visits else 0} visits until {run.time:%H:%M}")


nodes = os.environ["HEDGEROW_SERVER"].split(",")
with hedgerow.connect(nodes, token=os.environ["HEDGEROW_TOKEN"], close_on_signal=True) as cluster:
    cluster.schedule("report", "* * * * *", report)
    with ThreadingHTTPServer(("", 3000), VisitHandler) as server:
        server.serve_forever()
