"""A service with four threads, whose queued calls take 0.8 s each. Its arguments are its name and its node's URL."""

import json
import sys
import threading
import time

import hedgerow

State = dict[str, int]


def report(event: str, **fields: object) -> None:
    sys.stdout.write(json.dumps({"event": event, "at": time.time() * 1000, **fields}) + "\n")
    sys.stdout.flush()


def handle(state: State, data: bytes, step: hedgerow.Step) -> None:
    if data:
        time.sleep(0.8)
        report("handled", id=f"attempt {step.attempt}")


ledgers = hedgerow.KeyState(State, on_message=handle)
with hedgerow.attach(sys.argv[2], key_states={"ledgers/": ledgers}, max_handler_threads=4):
    report("attached")
    threading.Event().wait()
