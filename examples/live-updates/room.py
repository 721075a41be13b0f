"""Greets a chat room, and prints its messages. Start it twice."""

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    with cluster.subscribe("rooms/7") as messages:  # returns when a node has confirmed it
        cluster.publish("rooms/7", "hello")
        for message in messages:
            print("some may be missing" if message.gap else message.data.decode())
