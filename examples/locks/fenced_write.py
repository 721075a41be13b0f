"""Gives out the next invoice number under a lock, with a fenced write."""

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    with cluster.lock("invoices") as held:
        last = cluster.get("last-invoice")
        number = int(last.value) + 1 if last else 1
        cluster.put("last-invoice", str(number), fence=held)
        print("invoice", number)
