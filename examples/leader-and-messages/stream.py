"""Handles the streams to the leader, and streams two messages to that handler."""

import hedgerow

with hedgerow.attach("http://127.0.0.1:9090", on_stream=lambda messages, _: map(bytes.upper, messages)) as node:
    for reply in node.stream_to_leader(["one", "two"]):
        print(reply.decode())
