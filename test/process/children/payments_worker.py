"""A worker whose provider may hang: `python payments_worker.py NODE THREADS`. It prints `attached` and its name."""

import os
import socket
import sys
import time
from dataclasses import dataclass

import hedgerow


@hedgerow.actor("payments/")
@dataclass
class Payment:
    calls: int = 0

    @hedgerow.method
    def charge(self, step: hedgerow.Step, seconds: float) -> int:
        print("charging", step.key, flush=True)
        time.sleep(seconds)
        self.calls += 1
        return self.calls


with hedgerow.attach(sys.argv[1], actors=[Payment], max_handler_threads=int(sys.argv[2]), close_on_signal=True) as node:
    print(f"attached {socket.gethostname()}/{os.getpid()}", flush=True)
    node.wait_closed()
