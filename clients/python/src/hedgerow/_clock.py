"""Time for leases and deadlines, and pauses between attempts."""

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


def backoff(failures: int, first: float, longest: float) -> float:
    """Seconds that double with each earlier failure, less a random part of up to a half."""
    return min(longest, first * 2.0 ** min(failures, 30)) * random.uniform(0.5, 1)
