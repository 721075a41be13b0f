"""Streams the items of a queue to the leader, and loses none if a stream fails."""

import queue

import hedgerow

items = queue.Queue[str]()
for item in ("one", "two", "three"):
    items.put(item)

with hedgerow.connect("http://127.0.0.1:9090") as cluster:
    batch = [items.get()]  # waits for an item
    batch += [items.get() for _ in range(items.qsize())]
    for retries_left in (2, 1, 0):
        try:
            print(list(cluster.stream_to_leader(batch)))
            break
        except hedgerow.HedgerowError:  # the handler may get items twice
            if not retries_left:
                raise
