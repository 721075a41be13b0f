"""JSON documents that live in the memory of their owner, in the way of Yorkie.

Any pod takes a request for any document, and sends it to the document's owner. The owner stores each edit before it
replies, and the next owner replays the stored edits. So killing a pod loses no acknowledged edit.

    hedgerow dev                                      # three nodes
    python server.py http://127.0.0.1:9090 3000       # a service beside a node, in a terminal of its own
    python server.py http://127.0.0.1:9091 3001

    curl -X PATCH localhost:3000/documents/notes -d '{"title": "Plans"}'    # sets fields; null removes one
    curl localhost:3001/documents/notes                                     # the same document, from any pod

Status 503 means that the edit may or may not be stored: read the document, or send the edit again. A service with long
histories would also store a snapshot now and then, and replay only the later edits.
"""

import json
import os
import re
import signal
import sys
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event

import hedgerow


@dataclass
class Document:
    token: str
    """Fencing token under which this process has loaded the document."""
    revision: int = 0
    fields: dict[str, object] = field(default_factory=dict)

    def apply(self, edit: str) -> None:
        merged = self.fields | json.loads(edit)
        self.fields = {name: value for name, value in merged.items() if value is not None}
        self.revision += 1


documents: dict[str, Document] = {}
"""The documents that this process owns, by id."""


def serve_document(message: bytes, owned: hedgerow.KeyMessage[Event]) -> str:
    """Runs on the owner, for one message of a document at a time. A message is an edit, or empty for a read."""
    document = documents.pop(owned.key, None)  # if anything below fails, the next message loads it again
    if document is None or document.token != owned.token:  # another pod may have owned it meanwhile
        document = load_document(owned)
    if edit := message.decode():
        document.apply(edit)
        # The fence refuses a former owner. `if_version=""` refuses a second edit with the same revision.
        owned.node.put(f"edits/{owned.key}/{document.revision:012}", edit, fence=owned, if_version="")
    documents[owned.key] = document
    return json.dumps({"revision": document.revision, "fields": document.fields})


def load_document(owned: hedgerow.KeyMessage[Event]) -> Document:
    document = Document(owned.token)
    for edit in owned.node.list(f"edits/{owned.key}/"):
        document.apply(edit.value)
    return document


def forget_lost_documents(change: hedgerow.OwnedChange) -> None:
    for key in list(documents):
        if key in change.lost:
            documents.pop(key, None)


class RequestHandler(BaseHTTPRequestHandler):
    """Runs on any pod, and keeps no state."""

    timeout = 10

    def handle(self) -> None:
        with suppress(ConnectionError):  # the caller has left
            super().handle()

    def do_GET(self) -> None:
        self.ask_owner("")

    def do_PATCH(self) -> None:
        try:
            edit = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))))
        except ValueError:
            edit = None
        if isinstance(edit, dict):
            self.ask_owner(json.dumps(edit))
        else:
            self.respond_error(HTTPStatus.BAD_REQUEST, "the edit is not a JSON object: send the fields to set")

    def ask_owner(self, message: str) -> None:
        route = re.fullmatch(r"/documents/([\w-]{1,100})", self.path)
        if route is None:
            self.respond_error(HTTPStatus.NOT_FOUND, "no such path: use /documents/ID")
            return
        try:
            self.respond(HTTPStatus.OK, node.send_to_owner(route[1], message))
        except hedgerow.HedgerowError as error:
            self.respond_error(HTTPStatus.SERVICE_UNAVAILABLE, error.message)

    def respond_error(self, status: HTTPStatus, problem: str) -> None:
        self.respond(status, json.dumps({"error": problem}).encode())

    def respond(self, status: HTTPStatus, body: bytes) -> None:
        self.send_response_only(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Server(ThreadingHTTPServer):
    daemon_threads = False  # a stop waits for the open requests
    request_queue_size = 128


if __name__ == "__main__":
    # Without arguments it runs in a pod of deploy/attach, and listens on all interfaces.
    node_url, port = sys.argv[1:] or (os.environ["HEDGEROW_SERVER"], os.environ.get("PORT", "3000"))
    host, token = "127.0.0.1" if sys.argv[1:] else "", os.environ.get("HEDGEROW_TOKEN")
    # Not close_on_signal, which would close the client before the open requests have ended.
    for stop in signal.SIGTERM, signal.SIGINT:
        signal.signal(stop, lambda *_: sys.exit())  # leaves the blocks, which hands the documents over
    with hedgerow.attach(node_url, token=token, on_key=serve_document) as node:
        node.observe_owned(forget_lost_documents)
        with Server((host, int(port)), RequestHandler) as server:
            server.serve_forever()
