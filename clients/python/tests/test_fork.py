"""Children that are forked after their parent has called a cluster. Each program must end without a warning."""

import subprocess
import sys
from pathlib import Path

import pytest
from attached import attach_node
from nodes import Node, free_port, program
from streaming_proxy import streaming_proxy

PRELUDE = """
import asyncio, os, signal, sys, warnings, hedgerow
warnings.filterwarnings("ignore", ".*multi-threaded")
url = sys.argv[1]
def is_child():
    if (child := os.fork()) == 0:
        warnings.filterwarnings("ignore", "unclosed event loop")  # the parent's
        return True
    assert os.waitpid(child, 0)[1] == 0
    return False
def print_error(call):
    try:
        call()
    except hedgerow.HedgerowError as error:
        print(error.code)
    except RuntimeError as error:
        print("after the fork" in str(error))
"""


def output_of(source: str, *arguments: str) -> list[str]:
    with program(sys.executable, PRELUDE + source, *arguments) as child:
        status, output = child.end()
    assert status == 0, output
    return output.splitlines()


@pytest.mark.parametrize("patch", ["", "import gevent.monkey; gevent.monkey.patch_all()"], ids=["threads", "gevent"])
def test_the_parents_client_and_new_ones_work_in_a_child_and_in_its_child(node: Node, patch: str) -> None:
    if patch:
        pytest.importorskip("gevent")
    source = f"""
warnings.filterwarnings("ignore", "Monkey-patching")
{patch}
cluster, other = hedgerow.connect(url, timeout=600), hedgerow.connect_async(url, timeout=600)
key = f"forks/{{os.getpid()}}"
cluster.put(key, "parent")
asyncio.run(other.get(key))
for name in ("child", "grandchild"):
    if not is_child():
        cluster.put(key, "done")
        break
    with cluster.watch(key) as changes, cluster.lock(key, lease=600) as held:
        cluster.put(key, name * 50_000, fence=held)
        print(next(changes).value == asyncio.run(other.get(key)).value == name * 50_000)
    with hedgerow.connect(url, share_requests=False) as new:
        print(new.mirror(key)[key].value == name * 50_000)
else:
    sys.exit()
print(len(cluster.history(key)))
"""
    assert output_of(source, node.url.replace("127.0.0.1", "localhost")) == ["True"] * 4 + ["4", "5"]


def test_a_childs_call_fails_as_unavailable_if_the_lookup_of_its_host_fails(node: Node) -> None:
    source = """
import socket
cluster = hedgerow.connect(url, timeout=600)
cluster.put("lookup-fork", "parent")
def fail(*_, **__):
    raise socket.gaierror(socket.EAI_NONAME, "no such name")
if is_child():
    socket.getaddrinfo = fail
    print_error(lambda: cluster.get("lookup-fork", timeout=2))
"""
    assert output_of(source, node.url.replace("127.0.0.1", "localhost")) == ["unavailable"]


def test_a_childs_calls_share_a_lookup_that_hangs_and_work_after_its_end(node: Node) -> None:
    source = """
import socket, threading
cluster = hedgerow.connect(url, timeout=600)
cluster.put("slow-lookup", "parent")
look_up, lookups, may_end = socket.getaddrinfo, [], threading.Event()
def hang(*arguments, **options):
    lookups.append(arguments)
    may_end.wait()
    return look_up(*arguments, **options)
if is_child():
    socket.getaddrinfo = hang
    for _ in range(5):
        print_error(lambda: cluster.get("slow-lookup", timeout=0.3))
    print(len(lookups))
    may_end.set()
    print(len(cluster.history("slow-lookup")))
"""
    assert output_of(source, node.url.replace("127.0.0.1", "localhost")) == ["timeout"] * 5 + ["1", "1"]


def test_a_child_releases_only_its_own_claims_and_cannot_read_its_parents_mirror(node: Node) -> None:
    source = """
cluster = hedgerow.connect(url, timeout=600)
hedgerow._ephemeral_lock.DEFAULT_LEASE = 600
mirror = cluster.mirror("late-fork/")
cluster.put("late-fork/parent", "x", ephemeral=True)
with cluster.lock("late-fork", lease=600) as held:
    if is_child():
        print_error(lambda: mirror.get("k"))
        cluster.put("late-fork/child", "x", ephemeral=True)
        sys.exit()
    cluster.put("late-fork/fenced", "x", fence=held)
    while cluster.get("late-fork/child"):
        pass
    print(cluster.get("late-fork/parent").value)
"""
    assert output_of(source, node.url.replace("127.0.0.1", "localhost")) == ["True", "x"]


def test_a_signal_closes_the_client_of_a_child_only_after_its_own_call(node: Node) -> None:
    source = """
cluster = hedgerow.connect(url, timeout=600, close_on_signal=True)
cluster.get("k")
for calls in (False, True):
    if (child := os.fork()) == 0:
        calls and cluster.get("k")
        signal.raise_signal(signal.SIGTERM)
        cluster.wait_closed()
        os._exit(0)
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
"""
    assert output_of(source, node.url) == ["-15", "0"]


def test_a_child_attaches_and_handles_messages(tmp_path: Path) -> None:
    source = """
cluster = hedgerow.connect(url, timeout=600)
cluster.get("k")
if is_child():
    with hedgerow.attach(url, on_key=lambda data, _: data * 2, timeout=600) as node:
        while not node.owned("k"):
            pass
        print(cluster.send_to_owner("k", "x"))
"""
    with attach_node(tmp_path) as server:
        assert output_of(source, server.url) == ["b'xx'"]


def test_the_channel_layer_of_a_child_reaches_its_parents_consumers_and_its_own(node: Node) -> None:
    source = """
from asgiref.sync import async_to_sync as call
from hedgerow.channels import HedgerowChannelLayer
hedgerow._channel_layer.layer_topic._START_SECONDS = 600
layer = HedgerowChannelLayer(url, prefix="forked", timeout=600)
def join():
    call(layer.group_add)("room", channel := call(layer.new_channel)())
    return channel
channel = join()
call(layer.group_send)("room", {"from": "parent"})
if is_child():
    channel = join()
    call(layer.group_send)("room", {"from": "child"})
    print(call(layer.receive)(channel)["from"])
    sys.exit()
print(*(call(layer.receive)(channel)["from"] for _ in "ab"))
"""
    assert output_of(source, node.url) == ["child", "parent child"]


def test_a_child_checks_the_certificate_and_tells_an_unknown_outcome_from_no_connection(tmp_path: Path) -> None:
    cert, key = tmp_path / "cert", tmp_path / "key"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
    command += " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    subprocess.run([*command.split(), "-out", cert, "-keyout", key], check=True, capture_output=True)
    source = """
secure, (ca_file, unused) = url.replace("http:", "https:"), sys.argv[2:]
cluster = hedgerow.connect(secure, ca_file=ca_file, timeout=600)
cluster.put("k", "v" * 500_000)
if is_child():
    cluster.put("k", cluster.get("k").value + "v")
    print(len(cluster.get("k").value))
    wrong_name = hedgerow.connect(secure.replace("127.0.0.1", "localhost"), ca_file=ca_file)
    for client in (wrong_name, *map(hedgerow.connect, (secure, unused, url))):
        print_error(lambda: client.get("k", timeout=2))
"""
    with Node(tmp_path, "--client-tls-cert", str(cert), "--client-tls-key", str(key)) as node:
        output = output_of(source, node.url, str(cert), f"http://127.0.0.1:{free_port()}")
    assert output == ["500001", "unavailable", "unavailable", "unavailable", "outcome_unknown"]


def test_a_child_reads_the_responses_of_a_proxy_that_closes_each_connection(node: Node) -> None:
    source = """
cluster = hedgerow.connect(url, timeout=600)
cluster.put("forked-proxy", "parent")
if is_child():
    print(next(cluster.watch("forked-proxy", from_id="")).value)
    print_error(lambda: cluster.put("forked-proxy", "x" * 5000))
"""
    with streaming_proxy(node) as proxy:
        proxy.max_body = 1000
        assert output_of(source, proxy.url) == ["parent", "too_large"]


def test_a_child_does_not_bypass_the_environments_proxy(node: Node) -> None:
    source = """
hedgerow.connect(url, timeout=600).get("k")
if is_child():
    sys.modules["hedgerow._transport.connection"].is_loopback = lambda _: False
    os.environ["http_proxy"] = url
    for exceptions in ("", "0.0.1.example, 127.1.0.0/16", "example, 127.0.0.0/8", "*"):
        os.environ["no_proxy"] = os.environ["NO_PROXY"] = exceptions
        print_error(lambda: print(hedgerow.connect(url, timeout=600).get("absent")))
"""
    assert output_of(source, node.url) == ["True", "True", "None", "None"]
