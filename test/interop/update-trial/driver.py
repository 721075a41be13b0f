"""The driver of DRIVER.md for Python with threads."""

import itertools
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import hedgerow

urls, key = sys.argv[1:3]
callers, calls, change_ms = map(int, sys.argv[3:])
started = itertools.count()


def increment(count: str | None) -> str:
    if change_ms > 0:
        time.sleep(change_ms / 1000)
    return str(int(count or 0) + 1)


def caller(cluster: hedgerow.Cluster) -> None:
    while next(started) < calls:
        start = time.monotonic()
        try:
            outcome = f"ok {cluster.update(key, increment).value}"
        except hedgerow.HedgerowError as error:
            outcome = error.code
        os.write(1, f"{round((time.monotonic() - start) * 1000)} {outcome}\n".encode())


with hedgerow.connect(urls.split(",")) as cluster, ThreadPoolExecutor(callers) as pool:
    cluster.get(key)
    print("ready", flush=True)
    sys.stdin.readline()
    list(pool.map(caller, [cluster] * callers))
