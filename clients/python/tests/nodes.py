"""Real nodes and programs on loopback, and waits for conditions."""

import atexit
import os
import random
import signal
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

import hedgerow

ROOT = Path(__file__).parents[3]
BINARY = Path(os.environ.get("TEST_BINARY") or ROOT / "dist/hedgerow")

LONG = 120
"""Seconds for the leases and timeouts that a test does not test. A busy machine stalls for less."""
LEASE = 20
"""Seconds for a lease that must survive a busy machine, and whose length the test waits for."""
PERMIT_LEASE_FLAGS = ("--lease", f"{(LEASE - 2) // 2}s")
"""A node with these flags gives its permits a lease of `LEASE`."""

SCOPE = os.environ.get("TEST_SCOPE")
"""The rights of a scope. If set, nodes require tokens, and `connect` and `connect_async` use that of the scope."""
FULL_TOKEN = SCOPE and "a-token-for-all-names-0123456789"
_SCOPED_TOKEN = SCOPE and "a-token-with-a-scope-0123456789"
_TOKEN_VARIABLES = {"HEDGEROW_CLIENT_TOKENS": f"rw {FULL_TOKEN},scope tests {_SCOPED_TOKEN} {SCOPE}"} if SCOPE else {}


def _unused_ports() -> Iterator[int]:
    """Reserves blocks below the ephemeral ports by listening at their first port, as test/kit/ports.ts does."""
    for first in random.sample(range(11_000, 20_000, 100), 90):
        with suppress(OSError):
            atexit.register(socket.create_server(("127.0.0.1", first)).close)
            for port in range(first + 1, first + 100):
                socket.create_server(("127.0.0.1", port)).close()
                yield port


_ports = _unused_ports()


def free_port() -> int:
    return next(_ports)


def connect(addresses: str | list[str]) -> hedgerow.Cluster:
    return hedgerow.connect(addresses, token=_SCOPED_TOKEN, timeout=LONG)


def connect_async(address: str) -> hedgerow.AsyncCluster:
    return hedgerow.connect_async(address, token=_SCOPED_TOKEN, timeout=LONG)


def until(condition: Callable[[], object], timeout: float = 90) -> None:
    deadline = time.monotonic() + timeout
    while not condition():
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.02)


@contextmanager
def raises(code: str, match: str | None = None) -> Iterator[pytest.ExceptionInfo[hedgerow.HedgerowError]]:
    with pytest.raises(hedgerow.HedgerowError, match=match) as caught:
        yield caught
    assert caught.value.code == code, caught.value


class Program:
    """A process whose output and errors go to one pipe."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        assert process.stdout is not None
        self._process, self._output = process, process.stdout
        self.readline, self.signal = process.stdout.readline, process.send_signal

    def end(self) -> tuple[int, str]:
        """Waits for the exit code and the rest of the output."""
        return self._process.wait(), self._output.read()


@contextmanager
def program(python: str | Path, source: str, *arguments: str) -> Iterator[Program]:
    """Runs Python with all warnings."""
    # A shell's background job ignores SIGINT, and so would its children.
    allow_ctrl_c = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
    command = [python, "-Iu", "-Wdefault", "-c", allow_ctrl_c + source, *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield Program(process)
        finally:
            process.kill()


class Node:
    """A node process. Nodes with the same folder form a cluster."""

    def __init__(self, folder: Path, *flags: str, binary: Path = BINARY) -> None:
        assert binary.exists(), f"{binary} is missing: run bun run test:python"
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.address = f"127.0.0.1:{free_port()}"
        self._log = folder / f"{self.port}.log"
        self._command = [str(binary), "serve", "--store", f"sqlite:{folder}/store.db", *flags]
        self._command += ["--peer-addr", self.address, "--http-addr", f"127.0.0.1:{self.port}"]

    def __enter__(self) -> Node:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        with self._log.open("a") as log:
            variables = {"HEDGEROW_DEMO_REPLIES": "true", **_TOKEN_VARIABLES}
            self._process = subprocess.Popen(self._command, stdout=log, stderr=log, env=variables)
        try:
            until(self._is_ready)
        except BaseException:
            self.kill()
            raise

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()

    def stop(self) -> None:
        self._process.terminate()
        self._process.wait()

    def pause(self) -> None:
        self._process.send_signal(signal.SIGSTOP)

    def run(self, *arguments: str) -> None:
        """Runs a command of the command line against this node."""
        variables = {"HEDGEROW_TOKEN": _SCOPED_TOKEN} if _SCOPED_TOKEN else {}
        subprocess.run([BINARY, *arguments, "--server", self.url], check=True, capture_output=True, env=variables)

    def _is_ready(self) -> bool:
        assert self._process.poll() is None, self._log.read_text()
        try:
            if "--client-tls-cert" in self._command:
                socket.create_connection(("127.0.0.1", self.port)).close()
            else:
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{self.url}/readyz").close()
        except OSError as error:
            getattr(error, "close", lambda: None)()
            return False
        return True
