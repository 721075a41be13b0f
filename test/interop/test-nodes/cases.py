"""A user's tests with the fixture. ../test-nodes.test.ts runs them."""

import json
import os
import queue
import subprocess
import sys
import threading
import time
from pathlib import Path
from urllib.request import Request, urlopen

import pytest

import hedgerow
from hedgerow.testing import Node, start_node


def test_two_nodes_have_their_own_stores(hedgerow_node: Node) -> None:
    hedgerow_node.client.put("greeting", "hello")
    with start_node() as other, hedgerow.connect(hedgerow_node.address) as client:
        assert other.client.get("greeting") is None
        assert client.get("greeting") is not None


def test_a_holder_notices_a_revoked_lock(hedgerow_node: Node) -> None:
    with pytest.raises(hedgerow.HedgerowError, match="is not held") as caught:
        hedgerow_node.revoke_lock("orders")
    assert caught.value.code == "not_found"

    def work() -> None:
        with hedgerow_node.client.lock("orders") as held:
            hedgerow_node.revoke_lock("orders")
            held.lost.wait()

    with pytest.raises(hedgerow.HedgerowError, match="revoked"):
        work()


@pytest.mark.hedgerow(flags=["--name", "mine"])
def test_flags_reach_the_node(hedgerow_node: Node) -> None:
    assert [member.name for member in hedgerow_node.client.list_members()] == ["mine"]


def test_without_options_a_service_replaces_the_demo_at_once(hedgerow_node: Node) -> None:
    assert b"received the message" in hedgerow_node.client.send("a")
    with hedgerow.attach(hedgerow_node.address, on_send=lambda data, message: "the service"):
        assert hedgerow_node.client.send("a") == b"the service"


@pytest.mark.hedgerow(attach=True)
def test_with_attach_a_process_can_attach_and_the_node_has_shards(hedgerow_node: Node) -> None:
    url = f"{hedgerow_node.address}/hedgerow.v1.HedgerowService/Attach"
    with urlopen(Request(url, b'{"process": "test"}', {"Content-Type": "application/json"})) as response:
        assert json.load(response)["shards"] == 251


@pytest.mark.hedgerow(attach=True, flags=["--lease", "60s"])
def test_a_service_loses_a_revoked_role_and_gets_it_again(hedgerow_node: Node) -> None:
    with pytest.raises(hedgerow.NotFoundError, match="no attached process leads"):
        hedgerow_node.revoke_leadership()
    with pytest.raises(hedgerow.NotFoundError, match='no attached process owns "ü"'):
        hedgerow_node.revoke_key("ü")
    terms: queue.Queue[hedgerow.Held] = queue.Queue()
    owned: queue.Queue[hedgerow.Held] = queue.Queue()
    with hedgerow.attach(hedgerow_node.address) as service:
        service.while_leader(terms.put)
        service.while_owner("ü", owned.put)
        for claims in terms, owned:
            old = claims.get()
            if claims is terms:
                hedgerow_node.revoke_leadership()
            else:
                hedgerow_node.revoke_key("ü")
            assert old.lost.is_set()
            with pytest.raises(hedgerow.FencedError):  # a fence that has not noticed the loss
                hedgerow_node.client.put("a", "b", fence=hedgerow.Held(old.name, old.token, threading.Event()))
            assert int(claims.get().token) > int(old.token)


@pytest.mark.hedgerow(workers=True, flags=["--lease", "60s"])
def test_with_workers_an_alarm_rings_on_request_and_no_role_can_be_revoked(hedgerow_node: Node) -> None:
    def ring(order: dict[str, int], step: hedgerow.Step) -> None:
        order["rings"] = 1

    orders = hedgerow.KeyState(dict[str, int], on_message=lambda order, data, step: step.set_alarm(3600), on_alarm=ring)
    with hedgerow.attach(hedgerow_node.address, key_states={"orders/": orders}) as service:
        service.send_to_owner("orders/1", "", timeout=60)
        hedgerow_node.ring_alarm("orders/1")
        entry = service.get("orders/1")
        assert entry
        assert json.loads(entry.value) == {"rings": 1}
        with pytest.raises(hedgerow.NotSupportedError, match="a worker owns no key"):
            hedgerow_node.revoke_key("orders/1")


def test_without_a_service_no_role_can_be_revoked(hedgerow_node: Node) -> None:
    with pytest.raises(hedgerow.NotSupportedError, match="no service is attached"):
        hedgerow_node.revoke_key("a")


def test_run_schedule_returns_the_outcome_of_its_own_run(hedgerow_node: Node) -> None:
    divisors = [1, 0]
    hedgerow_node.client.schedule("report", "0 0 29 2 *", lambda _: 1 / divisors.pop())
    failed = hedgerow_node.run_schedule("report")
    assert failed.outcome == "failed"
    assert "division by zero" in (failed.error or "")
    assert hedgerow_node.run_schedule("report").outcome == "ok"


@pytest.mark.filterwarnings("ignore:.*multi-threaded")
def test_a_node_stops_while_a_fork_has_its_pipe() -> None:
    reader, writer = os.pipe()
    with start_node():
        if (child := os.fork()) == 0:
            os.close(writer)
            os.read(reader, 1)
            os._exit(0)
    os.close(writer)
    os.waitpid(child, 0)


def test_a_failed_start_has_the_error_of_the_node() -> None:
    with pytest.raises(RuntimeError, match="did not start: hedgerow test-node: --lease x"):
        start_node(flags=["--lease", "x"]).__enter__()


def test_the_variable_beats_the_path_and_a_missing_binary_has_a_fix(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HEDGEROW_BINARY", "/bin/false")
    with pytest.raises(RuntimeError, match="/bin/false ended with 1"):
        start_node().__enter__()
    monkeypatch.setenv("HEDGEROW_BINARY", "/missing")
    with pytest.raises(RuntimeError, match="HEDGEROW_BINARY=/missing is not a program"):
        start_node().__enter__()
    monkeypatch.delenv("HEDGEROW_BINARY")
    monkeypatch.setenv("PATH", "/missing")
    with pytest.raises(RuntimeError, match=r"^hedgerow is not on the PATH: install .* set HEDGEROW_BINARY .*$"):
        start_node().__enter__()


def test_the_plugin_loads_no_other_package_and_not_asyncio() -> None:
    source = "import sys, pytest; old = {*sys.modules}; import hedgerow._pytest_plugin; print(*{*sys.modules} - old)"
    loaded = {name.split(".")[0] for name in subprocess.check_output([sys.executable, "-c", source], text=True).split()}
    assert loaded - sys.stdlib_module_names == {"hedgerow"}
    assert "asyncio" not in loaded


@pytest.mark.usefixtures("hedgerow_node")
def test_hangs() -> None:
    if "TEST_HANGS" in os.environ:
        Path("hangs").touch()
        time.sleep(120)
