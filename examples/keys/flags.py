"""Prints a feature flag from a live copy each second. Set it with `hedgerow put flags/dark on`."""

import time

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    flags = cluster.mirror("flags/")  # returns when the copy is complete
    while True:
        dark = flags.get("flags/dark")
        print("dark" if dark and dark.value == "on" else "light")
        time.sleep(1)
