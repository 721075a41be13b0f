"""Works and replies while it leads, and drops a cached value at a broadcast."""

import hedgerow

cache = {"user-1": "Ada"}


def greet(name: bytes, message: hedgerow.LeaderMessage) -> str:  # on the leader
    message.node.put("greeted", name.decode(), fence=message)  # refused once another process leads
    return f"hello {name.decode()}"


def drop(key: bytes, message: hedgerow.Message) -> str:  # in every process
    cache.pop(key.decode(), None)
    return "dropped"


def clean_up(term: hedgerow.Term) -> None:  # on the leader, until its term ends
    while not term.lost.is_set():
        print("removing expired sessions")
        term.lost.wait(60)


with hedgerow.attach(
    "http://127.0.0.1:9090", on_send=greet, on_broadcast=drop, on_gap=cache.clear, close_on_signal=True
) as node:
    node.while_leader(clean_up)
    node.wait_closed()  # until SIGTERM or Ctrl-C
