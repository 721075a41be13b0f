"""The clock for leases and deadlines, and the back-off between attempts."""

import random
import sys
import time

if sys.platform == "linux":

    def now() -> float:
        """Monotonic seconds that include a suspend of the machine."""
        return time.clock_gettime(time.CLOCK_BOOTTIME)

elif sys.platform == "darwin":

    def now() -> float:
        return time.clock_gettime(time.CLOCK_MONOTONIC)  # unlike time.monotonic(), it includes a suspend

else:
    now = time.monotonic


def backoff(failures: int, initial: float, maximum: float) -> float:
    """Exponential back-off in seconds, with a jitter that subtracts up to a half."""
    return min(maximum, initial * 2.0 ** min(failures, 30)) * random.uniform(0.5, 1)
