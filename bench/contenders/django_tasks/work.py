"""The function of all systems' tasks, and the settings that their workers share."""

import sys
import time

CONCURRENCY = 32
"""The tasks that run at once in each worker."""

POLLING_SECONDS = 0.01
"""For the systems that only poll. With their default of a second, a task waits half a second."""


def work(number: int, seconds: float) -> int:
    sys.stdout.write(f"{number} {time.time() * 1e3}\n")
    sys.stdout.flush()
    if seconds > 0:
        time.sleep(seconds)
    return number
