"""Exports the table that the argument names. At most three exports run in the cluster at a time."""

import sys

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    with cluster.semaphore("exports", 3, owner=sys.argv[1]) as permit:
        print("exporting", permit.owner)
