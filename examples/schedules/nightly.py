"""Reads sales.csv at 2:30 in Berlin, once in the cluster. Start it in any number of processes."""

from pathlib import Path

import hedgerow


def report(run: hedgerow.Run) -> None:
    sales = Path("sales.csv").read_bytes()
    print(f"report of {run.time:%Y-%m-%d}, attempt {run.attempt}: {len(sales)} bytes")


with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    cluster.schedule("report", "30 2 * * *", report, time_zone="Europe/Berlin", retries=2)
    cluster.wait_closed()  # until SIGTERM or Ctrl-C; the job has a thread of its own
