"""The driver of `bench client-spill` and `bench client-stream` for Python: `python bulk_python.py JOB`.

It uses the blocking client. bulk-work.ts explains the work.
"""

import itertools
import json
import sys
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass

import hedgerow

FILL = 7
EXPIRY_SECONDS = 3_600


@dataclass(frozen=True)
class Job:
    client: str
    work: str
    url: str
    count: int
    bytes: int


def items_of(job: Job) -> Iterable[bytes]:
    return itertools.repeat(bytes([FILL]) * job.bytes, job.count)


def tally_of(items: Iterable[bytes]) -> str:
    count = size = total = 0
    for item in items:
        count += 1
        size += len(item)
        total += item[0]
    return f"{count} {size} {total}"


def verify(found: object, expected: object) -> None:
    if found != expected:
        sys.exit(f"the work was not done: {found}, not {expected}")


def verify_tally(tally: str, job: Job) -> None:
    verify(tally, f"{job.count} {job.count * job.bytes} {job.count * FILL}")


def run_rounds(run_pass: Callable[[], None], after: Callable[[], None] = lambda: None) -> None:
    print("{}", flush=True)
    for line in sys.stdin:
        passes, seconds = 0, 0.0
        while seconds < float(line):
            began = time.perf_counter()
            run_pass()
            passes, seconds = passes + 1, seconds + time.perf_counter() - began
            after()
        print(json.dumps({"passes": passes, "seconds": seconds}), flush=True)


def run_spill(cluster: hedgerow.Cluster, job: Job) -> None:
    store = cluster.spill("bench", expiry=EXPIRY_SECONDS)

    def fill() -> None:
        with store.writer() as writer:
            for record in items_of(job):
                writer.append(record)

    def verify_stored() -> None:
        tier = store.stats().tiers["local_memory"]
        verify((tier.records, tier.bytes), (job.count, job.count * job.bytes))

    def replace_store() -> None:
        nonlocal store
        verify_stored()
        store.close()
        store = cluster.spill("bench", expiry=EXPIRY_SECONDS)

    if job.work == "write":
        run_rounds(fill, replace_store)
    else:
        fill()
        verify_stored()
        run_rounds(lambda: verify_tally(tally_of(store.reader()), job))


def main(job: Job) -> None:
    if job.work == "handle":
        with hedgerow.attach(job.url, on_stream=lambda messages, _: [tally_of(messages)]) as node:
            print("{}", flush=True)
            node.wait_closed()
        return
    with hedgerow.connect(job.url) as cluster:
        if job.work == "stream":
            run_rounds(lambda: verify_tally(b"".join(cluster.stream_to_leader(items_of(job))).decode(), job))
        else:
            run_spill(cluster, job)


main(Job(**json.loads(sys.argv[1])))
