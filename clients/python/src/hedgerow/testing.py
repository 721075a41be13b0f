"""Real nodes for tests, and keys and actors that need none. With pytest, use the fixture `hedgerow_node`."""

import importlib.metadata
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._activities.offline_activities import OfflineActivity
from ._actors.offline_actor import OfflineActor
from ._actors.offline_cluster import OfflineCluster
from ._arguments import check_type, texts_of
from ._cluster import Cluster, connect
from ._errors import HedgerowError
from ._states.named_alarms import Alarm, any_name_of
from ._states.offline_key import OfflineKey
from ._types import RunInfo

__all__ = ["Node", "OfflineActivity", "OfflineActor", "OfflineCluster", "OfflineKey", "start_node"]

_ATTACH_FLAGS = ("--attach", "--shards", "251")
_SILENCE_TIMEOUT = 180
"""Seconds after which a call to a hung node fails. A running node ends each call earlier, with a better error."""


@dataclass(frozen=True)
class Node:
    """A node with a port and a store of its own."""

    address: str
    """URL of the node, for `connect`, `connect_async` and `attach`."""
    client: Cluster
    """A client of the node. It closes before the node stops."""

    def revoke_lock(self, name: str) -> None:
        """Takes a lock from its holder. Raises `not_found` if the lock is not held.

        Writes with the lock's fence fail at once. The holder notices the loss within an eighth of its lease.
        """
        self._post("hedgerow.v1.HedgerowService/RevokeLock", json.dumps({"name": name}), "application/json")

    def revoke_leadership(self) -> None:
        """Takes the leadership from the attached service. The service soon leads again, under a new token.

        When the call returns, the term's `lost` is set, and the store refuses writes with its fence. Raises
        `not_found` if no service leads or is about to, and `not_supported` without options and an attached service.

        The call blocks until the service has responded. With asyncio, call it by `asyncio.to_thread`.
        """
        self._post("test/revoke-leadership")

    def revoke_key(self, key: str) -> None:
        """Like `revoke_leadership`, for the ownership of a key. The service loses all keys of that key's shard."""
        check_type(str, key=key)
        self._post("test/revoke-key", key)

    def ring_alarm(self, key: str, alarm: Alarm[Any, object] | str | None = None) -> None:
        """Runs one attempt of `alarm`, or else of the key's earliest alarm, now. Returns after the step's commit.

        Raises `not_found` if the key has no such alarm, `handler_failed` with the attempt's error, and `no_handler` if
        no attached service has the alarm's handler. With asyncio, call it by `asyncio.to_thread`.

        Example:
            node.ring_alarm("games/7")
            node.ring_alarm("subscriptions/ann", Subscription.renew)
        """
        check_type(str, key=key)
        self._post("test/ring-alarm" if alarm is None else f"test/ring-named-alarm?name={any_name_of(alarm)}", key)

    def run_schedule(self, name: str) -> RunInfo:
        """Runs a schedule's job once, now, and returns the run when it has its `outcome`. A failed job is no error.

        Raises `not_found` if no service declares the schedule within 3 s, `timeout` if the job has not ended within a
        minute, and the errors of the client's `run_schedule`. With asyncio, call it by `asyncio.to_thread`.

        Example:
            assert node.run_schedule("report").outcome == "ok"
        """
        check_type(str, name=name)
        time = datetime.fromisoformat(self._post("test/run-schedule", name)["time"])
        for run in self.client.runs(name):
            if run.manual and run.time == time:
                return run
        problem = f"the run has left the history of {name!r}"
        raise HedgerowError("not_found", f"{problem}: do not delete the schedule meanwhile")

    def _post(self, path: str, body: str = "", content_type: str = "text/plain") -> dict[str, str]:
        """Returns the fields of the node's response, or raises the node's error."""
        headers = {"Content-Type": content_type, "Accept": "application/json"}
        request = urllib.request.Request(f"{self.address}/{path}", body.encode(), headers)
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with without_proxy.open(request, timeout=_SILENCE_TIMEOUT) as response:
                fields: dict[str, str] = json.load(response)
                return fields
        except urllib.error.HTTPError as refusal:
            with refusal:
                error = json.load(refusal)
        # The errors of the routes for tests have no details.
        if path.startswith("test/") and error["code"] == "not_found" and "details" in error:
            raise HedgerowError("not_supported", "the command hedgerow lacks this call: install the client's release")
        raise HedgerowError(error["code"], error["message"])


@contextmanager
def start_node(
    *, attach: bool = False, workers: bool = False, state_prefixes: Sequence[str] = (), flags: Sequence[str] = ()
) -> Iterator[Node]:
    """Runs a node during a `with` block. Raises `RuntimeError` with the node's error if it does not start.

    The node stops and deletes its files at the end of the block, and when this process dies. It runs the binary that
    `HEDGEROW_BINARY` names, or else that of the installed `hedgerow-bin`, or else the `hedgerow` on the `PATH`.

    Example:
        with hedgerow.testing.start_node() as node:
            node.client.put("greeting", "hello")

    Args:
        attach: Whether the node runs with `--attach --shards 251`, as in production, and never gives a demo reply.
            A service can also attach without it.
        workers: Whether the node runs with `--workers`, as a shared node does, so each attached process runs actors.
        state_prefixes: The only state prefixes that a service may use, such as `["games/"]`. They imply `attach`.
            Without them, attaching adds any.
        flags: Flags of `hedgerow serve`, such as `["--keep-versions", "1"]`.
    """
    prefix_flags = [f"--state-prefix={prefix}" for prefix in texts_of("state_prefixes", state_prefixes)]
    attach_flags = _ATTACH_FLAGS if attach or prefix_flags else ()
    worker_flags = ["--workers"] if workers else []
    command = [*_find_command(), "test-node", *attach_flags, *worker_flags, *prefix_flags, *texts_of("flags", flags)]
    with _run_process(command) as address, connect(address) as client:
        yield Node(address, client)


@contextmanager
def _run_process(command: list[str]) -> Iterator[str]:
    """Yields the URL that the node prints when it is ready. The node's log goes to stderr at the end."""
    command, env = _with_hidden_password(command)
    with tempfile.TemporaryFile("w+", errors="replace") as log_file:
        # In its own session the node outlives a SIGKILL of the test's process group, and deletes its files.
        process = subprocess.Popen(
            command,
            env=env,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log_file,
            text=True,
            start_new_session=True,
        )
        assert process.stdout is not None
        try:
            address = process.stdout.readline().strip()
            if has_started := address.startswith("http"):
                yield address
        finally:
            process.communicate("\n")  # closing stdin is not enough, since forks of this process keep the pipe open
            log_file.seek(0)
            log = log_file.read()
            sys.stderr.write(log)
    problem = log.strip() or f"{command[0]} ended with {process.returncode}"
    if not has_started:
        raise RuntimeError(f"the test node did not start: {problem}")
    if process.returncode != 0:
        raise RuntimeError(f"the test node has failed: {problem}")


def _with_hidden_password(command: list[str]) -> tuple[list[str], dict[str, str] | None]:
    """Moves a `--store` with a password into the environment, since all users can list a process's arguments."""
    for i, word in enumerate(command):
        found = re.fullmatch(r"(--store=)?(postgres(?:ql)?://(?:[^/]*:[^/]*@|.*password=).*)", word, re.DOTALL)
        if found and (found[1] or command[i - 1] == "--store"):
            before = command[: i if found[1] else i - 1]
            return [*before, "--store-from-env", *command[i + 1 :]], {**os.environ, "HEDGEROW_STORE": found[2]}
    return command, None


def _find_command() -> list[str]:
    """The program that runs `hedgerow`, with its first arguments."""
    given = os.environ.get("HEDGEROW_BINARY")
    if path := shutil.which(given or _find_wheel_command() or "hedgerow"):
        return [path]
    if given:
        raise RuntimeError(f"HEDGEROW_BINARY={given} is not a program: give the absolute path of the hedgerow binary")
    raise RuntimeError(
        "hedgerow is not on the PATH: install the wheel hedgerow_bin of a release, "
        "or set HEDGEROW_BINARY to the path of the binary"
    )


def _find_wheel_command() -> str | None:
    """The command of `hedgerow-bin`. It is not on the `PATH` if the virtual environment is not activated."""
    try:
        wheel = importlib.metadata.distribution("hedgerow-bin")
    except importlib.metadata.PackageNotFoundError:
        return None
    listed = [file.locate() for file in wheel.files or [] if file.name == "hedgerow"]
    # `pip install --target` moves the command into the target's bin, and lists its former path.
    paths = [*listed, wheel.locate_file("bin/hedgerow")]
    return next(filter(None, (shutil.which(str(path)) for path in paths)), None)
