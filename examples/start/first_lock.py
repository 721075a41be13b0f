"""Waits for a lock, prints its fencing token, and releases it."""

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    with cluster.lock("orders") as held:
        print("holding orders, token", held.token)
