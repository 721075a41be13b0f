"""Writes 50,000 lines to a spill store, and reads them back."""

import uuid

import hedgerow

name = f"lines-{uuid.uuid4()}"  # a fixed name would also open the records of a run that has crashed
with hedgerow.connect("http://127.0.0.1:9090") as cluster, cluster.spill(name) as store:
    with store.writer() as writer:
        writer.append_all(f"line {number}" for number in range(50_000))
    print(sum(1 for _ in store.reader()), "records")
