"""Counts each key's messages in its owner's memory, works on the leader, and has a cache that broadcasts clear."""

import hedgerow

cache = {"user-1": "Ada"}
counters: dict[str, tuple[str, int, str]] = {}


def count(data: bytes, owned: hedgerow.KeyMessage) -> str:
    token, calls, version = counters.pop(owned.key, ("", 0, ""))  # after a failed put, the next message loads again
    if token != owned.token:  # another process may have owned the key meanwhile
        stored = owned.node.get(owned.key)
        calls, version = (int(stored.value), stored.version) if stored else (0, "")
    written = owned.node.put(owned.key, str(calls + 1), fence=owned, if_version=version)
    counters[owned.key] = (owned.token, calls + 1, written.version)
    return str(calls + 1)


def forget(change: hedgerow.OwnedChange) -> None:
    for key in list(counters):
        if key in change.lost:
            counters.pop(key, None)


def drop(key: bytes, message: hedgerow.Message) -> str:
    return str(cache.pop(key.decode(), None) is not None)


with hedgerow.attach(
    "http://127.0.0.1:9090", on_key=count, on_broadcast=drop, on_gap=cache.clear, close_on_signal=True
) as node:
    node.observe_owned(forget)
    node.while_leader(lambda term: node.put("leader", node.address, fence=term))
    node.wait_closed()
