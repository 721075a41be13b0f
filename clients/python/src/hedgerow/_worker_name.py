"""The name under which operators see this process."""

import os
import socket


def worker_name() -> str:
    """HOST/PID, without spaces."""
    return f"{''.join(socket.gethostname().split())}/{os.getpid()}"
