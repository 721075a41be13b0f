"""An HTTP proxy on loopback that records the calls in each request, and can delay or replace responses."""

import base64
import http.client
import http.server
import json
import struct
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field

from nodes import Node

from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb

STREAM_TYPE = "application/connect+proto"


@dataclass(frozen=True)
class Request:
    method: str
    headers: dict[str, str]
    body: bytes

    @property
    def is_batch(self) -> bool:
        return self.method.startswith("Batch")

    @property
    def calls(self) -> list[pb.BatchedCall]:
        if self.is_batch:
            return list(pb.BatchReadsRequest.from_binary(self.body[5:]).calls)
        return [pb.BatchedCall(method=self.method, request=self.body)]


@dataclass(frozen=True)
class Response:
    status: int
    content_type: str
    body: bytes


Forward = Callable[[], Response]
Handle = Callable[[Request, Forward], Response]


@dataclass
class RecordingProxy:
    url: str = ""
    requests: list[Request] = field(default_factory=list)
    on_batch: Handle = lambda _, forward: forward()
    on_call: Handle = lambda _, forward: forward()
    """Handles the requests that are no batches."""
    unblocked: threading.Event = field(default_factory=threading.Event)
    """A request that contains `blocker` waits for this event."""

    @property
    def batches(self) -> list[Request]:
        return [request for request in self.requests if request.is_batch]

    def methods_with(self, text: str) -> list[str]:
        return [request.method for request in self.requests if text.encode() in request.body]


def error_response(detail: pb.ErrorDetail, message: str = "refused") -> Response:
    """A node's error."""
    details = [{"type": "hedgerow.v1.ErrorDetail", "value": base64.b64encode(detail.to_binary()).decode()}]
    return Response(400, "application/json", json.dumps({"message": message, "details": details}).encode())


def envelope(flags: int, message: bytes) -> bytes:
    return struct.pack(">BI", flags, len(message)) + message


@contextmanager
def recording_proxy(node: Node) -> Iterator[RecordingProxy]:
    proxy = RecordingProxy()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            headers = {name.lower(): value for name, value in self.headers.items()}
            body = self.rfile.read(int(headers.get("content-length", 0)))
            request = Request(self.path.rpartition("/")[2], headers, body)
            proxy.requests.append(request)

            def forward() -> Response:
                with closing(http.client.HTTPConnection("127.0.0.1", node.port)) as upstream:
                    upstream.request("POST", self.path, request.body, headers)
                    response = upstream.getresponse()
                    return Response(response.status, response.headers["content-type"], response.read())

            if b"blocker" in request.body:
                proxy.unblocked.wait()
            with suppress(OSError):  # the client or the node has gone
                response = (proxy.on_batch if request.is_batch else proxy.on_call)(request, forward)
                self.send_response(response.status)
                self.send_header("content-type", response.content_type)
                self.send_header("connection", "close")
                self.end_headers()
                self.wfile.write(response.body)

        def log_message(self, *_: object) -> None:
            pass

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 1024

    with Server(("127.0.0.1", 0), Handler) as server:
        proxy.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield proxy
        finally:
            proxy.unblocked.set()
            server.shutdown()
