"""Sends to the leader, and broadcasts to all nodes. Needs the service of this folder."""

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090") as cluster:
    print(cluster.send("Ada").decode())  # the leader's reply
    for reply in cluster.broadcast("user-1"):  # one reply from each node
        print(reply.node, reply.error or reply.data.decode())
