#!/usr/bin/env python3
"""A service that handles Hedgerow's messages. Needs the Python client.

    pip install ./clients/python
    python3 service.py --port 9000 --key-file callback.key
    hedgerow serve --on-send http://127.0.0.1:9000/send --on-broadcast http://127.0.0.1:9000/broadcast \
        --callback-key-file callback.key

Without arguments it runs in a pod of deploy/sidecar.
"""

import argparse
import collections
import concurrent.futures
import http.server
import signal
import sys
import threading
from collections.abc import Callable
from pathlib import Path

import hedgerow

MAX_BODY_BYTES = 4 * 1024 * 1024
MAX_REMEMBERED = 10_000
POD_KEY_FILE = "/etc/hedgerow/clients/callback-key"


class Replies:
    """Replies to the latest messages. A repeated message gets the first reply, and is not handled twice."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._outcomes = collections.OrderedDict[str, concurrent.futures.Future[bytes]]()

    def get(self, message_id: str, work: Callable[[], bytes]) -> bytes:
        """Runs `work` for the first attempt of a message, and returns its reply. Later attempts get the same reply."""
        with self._lock:
            is_new = message_id not in self._outcomes
            outcome = self._outcomes.setdefault(message_id, concurrent.futures.Future())
            if len(self._outcomes) > MAX_REMEMBERED:
                self._outcomes.popitem(last=False)
        if is_new:
            try:
                outcome.set_result(work())
            except Exception as error:
                outcome.set_exception(error)
        return outcome.result()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Service
    protocol_version = "HTTP/1.1"  # keeps connections open for the next message
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        length = self.headers.get("content-length", "")
        if not length.isdecimal() or int(length) > MAX_BODY_BYTES:
            self.close_connection = True
            self.respond(413, b"content-length is missing or over 4 MiB: send less")
            return
        body = self.rfile.read(int(length))
        try:
            hedgerow.verify_callback(self.command, self.path, self.headers, body, keys=self.server.keys)
        except hedgerow.HedgerowError as error:
            self.respond(401, error.message.encode())
            return
        try:
            reply = self.server.replies.get(self.headers["hedgerow-id"], lambda: self.work(body))
        except Exception as error:
            self.respond(500, str(error).encode())  # the sender gets the first line
            return
        self.respond(200, reply)

    def work(self, body: bytes) -> bytes:
        """Handles one message, and returns the reply. Your work goes here."""
        kind, node = self.headers["hedgerow-kind"], self.headers["hedgerow-node"]
        attempt = self.headers["hedgerow-attempt"]
        return f"{kind} by python at {node}, attempt {attempt}: ".encode() + body

    def respond(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("content-type", "application/octet-stream")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Logs no requests."""


class Service(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 256  # the node may open this many connections at once

    def __init__(self, port: int, keys: str) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.keys = keys
        self.replies = Replies()


def main() -> None:
    parser = argparse.ArgumentParser(description="Handles Hedgerow's messages.")
    parser.add_argument("--port", type=int, default=9000)
    parser.add_argument("--key-file", default=POD_KEY_FILE, help="the file of --callback-key-file: one key per line")
    options = parser.parse_args()
    service = Service(options.port, Path(options.key_file).read_text(encoding="utf-8"))
    # Without a handler, process 1 of a container ignores SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    print(f"listening on http://127.0.0.1:{options.port}", flush=True)
    service.serve_forever()


if __name__ == "__main__":
    main()
