"""An HTTP proxy on loopback that passes streams on, and can hold, refuse or redirect the calls of one method."""

import base64
import http.client
import http.server
import json
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field

from nodes import Node
from recording_proxy import Request

from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb


@dataclass
class StreamingProxy:
    node: Node
    """The node that gets new requests."""
    url: str = ""
    requests: list[Request] = field(default_factory=list)
    held: set[str] = field(default_factory=set)
    """Methods whose requests reach the node, and whose responses wait."""
    refused: dict[str, int] = field(default_factory=dict)
    """HTTP statuses by method. The node does not get these requests."""
    failures: dict[str, tuple[str, str]] = field(default_factory=dict)
    """The code and message of a node's error by method. The node does not get these requests."""
    max_body: int | None = None
    cuts: int = 0
    """Raising this number ends the open streams."""

    def bodies_of(self, method: str) -> list[bytes]:
        return [request.body for request in self.requests if request.method == method]


@contextmanager
def streaming_proxy(node: Node) -> Iterator[StreamingProxy]:
    proxy = StreamingProxy(node)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            headers = {name.lower(): value for name, value in self.headers.items()}
            request = Request(self.path.rpartition("/")[2], headers, self._read_body())
            headers.pop("transfer-encoding", None)
            proxy.requests.append(request)
            is_too_large = proxy.max_body is not None and len(request.body) > proxy.max_body
            with suppress(OSError, http.client.HTTPException):  # the client or the node has gone
                if status := 413 if is_too_large else proxy.refused.get(request.method):
                    self.send_error(status)
                elif failure := proxy.failures.get(request.method):
                    self._fail(*failure)
                else:
                    self._forward(request)

        def log_message(self, *_: object) -> None:
            pass

        def _read_body(self) -> bytes:
            if "transfer-encoding" not in self.headers:
                return self.rfile.read(int(self.headers.get("content-length", 0)))
            body = b""
            while chunk := self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2]:
                body += chunk
            return body

        def _fail(self, code: str, message: str) -> None:
            detail = base64.b64encode(pb.ErrorDetail(code=code).to_binary()).decode()
            details = [{"type": "hedgerow.v1.ErrorDetail", "value": detail}]
            self.send_response(503)
            self.send_header("content-type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps({"code": "unavailable", "message": message, "details": details}).encode())

        def _wait_while_held(self, request: Request, cuts: int) -> None:
            while request.method in proxy.held and cuts == proxy.cuts:
                time.sleep(0.01)

        def _forward(self, request: Request) -> None:
            cuts = proxy.cuts
            with closing(http.client.HTTPConnection("127.0.0.1", proxy.node.port)) as upstream:
                upstream.request("POST", self.path, request.body, request.headers)
                with upstream.getresponse() as response:
                    self.send_response(response.status)
                    self.send_header("content-type", response.headers["content-type"])
                    self.send_header("connection", "close")
                    self.end_headers()
                    self._wait_while_held(request, cuts)  # an empty response has no chunk
                    while chunk := response.read1():
                        self._wait_while_held(request, cuts)
                        if request.method == "WatchAttachment" and cuts != proxy.cuts:
                            return
                        self.wfile.write(chunk)

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 1024

    with Server(("127.0.0.1", 0), Handler) as server:
        proxy.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield proxy
        finally:
            proxy.cuts += 1
            server.shutdown()
