"""Workers with the eight threads of Django's default, at real nodes."""

import threading
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
from attached import attach, attach_node
from nodes import LONG, Node, connect, raises, until

import hedgerow

THREADS = 8
TIMEOUT = LONG / 6
"""Seconds for a call that must get a thread."""


@dataclass
class State:
    pass


class Shop:
    """Its calls `hang` and its alarms `charge` hold their threads until the test ends."""

    def __init__(self, stack: ExitStack, node: Node, prefix: str) -> None:
        self.hung: list[str] = []
        self.reminded: list[str] = []
        self._gate = threading.Event()
        self._stack, self._prefix = stack, prefix
        self._cluster = stack.enter_context(connect(node.url))
        self._callers = stack.enter_context(ThreadPoolExecutor(4 * THREADS))

    def start_worker(self, node: Node, name: str, threads: int = THREADS, more_prefixes: Sequence[str] = ()) -> None:
        def on_message(_: State, data: bytes, step: hedgerow.Step) -> str:
            if data == b"hang":
                self._hang(step)
            elif data:
                step.set_alarm(0, charge if data == b"charge" else remind)
            return name

        @hedgerow.alarm(timeout=LONG)
        def charge(_: State, step: hedgerow.Step) -> None:
            self._hang(step)

        @hedgerow.alarm
        def remind(_: State, step: hedgerow.Step) -> None:
            self.reminded.append(name)

        keys = hedgerow.KeyState(State, on_message=on_message, alarms=[charge, remind])
        key_states = dict.fromkeys([self._prefix, *more_prefixes], keys)
        self._stack.enter_context(attach(node.url, key_states=key_states, max_handler_threads=threads))
        self._stack.callback(self._gate.set)

    def call(self, key: object, message: str = "", timeout: float = TIMEOUT) -> str:
        return self._cluster.send_to_owner(f"{self._prefix}{key}", message, timeout=timeout).decode()

    def call_many(self, message: str = "") -> set[str]:
        """Returns the names of the workers that have run the calls of 20 healthy actors."""
        return set(self._callers.map(lambda number: self.call(number, message), range(20)))

    def hang_calls(self, count: int) -> None:
        first = len(self.hung)
        for number in range(first, first + count):
            self._callers.submit(self.call, f"hung-{number}", "hang", LONG)
        until(lambda: len(self.hung) == first + count)

    def _hang(self, step: hedgerow.Step) -> None:
        if step.key not in self.hung:  # an interrupted call runs again
            self.hung.append(step.key)
            self._gate.wait(LONG)


PREFIXES = [f"shop-{number}/" for number in range(8)]
"""Each test has its own, since its alarms outlast it."""
_unused_prefixes = iter(PREFIXES)
FLAGS = [f"--state-prefix={prefix}" for prefix in PREFIXES]


def worker_node(folder: Path) -> Node:
    return Node(folder, "--workers", "--shards=7", f"--lease={LONG // 4}s", *FLAGS)


@pytest.fixture(scope="module")
def homes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Node, Node]]:
    folder = tmp_path_factory.mktemp("nodes")
    with worker_node(folder) as first, worker_node(folder) as second:
        yield first, second


@pytest.fixture
def open_shop() -> Iterator[Callable[[Node], Shop]]:
    with ExitStack() as stack:
        yield lambda node: Shop(stack, node, next(_unused_prefixes))


@pytest.mark.parametrize("idle_home", [0, 1], ids=["the same home", "another home"])
def test_a_worker_with_eight_hung_calls_gets_no_call_that_an_idle_one_can_take(
    homes: tuple[Node, Node], open_shop: Callable[[Node], Shop], idle_home: int
) -> None:
    shop = open_shop(homes[0])
    shop.start_worker(homes[0], "stuck")
    shop.hang_calls(THREADS)
    shop.start_worker(homes[idle_home], "idle")
    assert shop.call_many("remind") == {"idle"}
    until(lambda: len(shop.reminded) == 20)


def test_after_a_restart_of_its_home_a_worker_with_eight_hung_calls_still_gets_none(tmp_path: Path) -> None:
    def has_both_workers() -> bool:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{node.url}/metrics") as metrics:
            return f'hedgerow_prefix_workers{{prefix="{PREFIXES[0]}"}} 2'.encode() in metrics.read()

    with worker_node(tmp_path) as node, ExitStack() as stack:
        shop = Shop(stack, node, PREFIXES[0])
        shop.start_worker(node, "stuck")
        shop.hang_calls(THREADS)
        node.stop()
        node.start()
        shop.start_worker(node, "idle")
        until(has_both_workers)
        assert shop.call_many() == {"idle"}


def test_after_a_restart_of_its_home_a_worker_with_eight_hung_calls_still_serves_another_prefix(tmp_path: Path) -> None:
    with worker_node(tmp_path) as node, ExitStack() as stack:
        shop = Shop(stack, node, PREFIXES[0])
        shop.start_worker(node, "only", more_prefixes=[PREFIXES[1]])
        shop.hang_calls(THREADS)
        node.stop()
        node.start()
        assert Shop(stack, node, PREFIXES[1]).call(1, timeout=LONG / 2) == "only"


def test_if_all_workers_are_full_the_error_has_the_limit_and_each_fix_works(
    homes: tuple[Node, Node], open_shop: Callable[[Node], Shop]
) -> None:
    shop = open_shop(homes[0])
    shop.start_worker(homes[0], "first")
    shop.hang_calls(THREADS)
    problem = r'the workers of "shop-\d/" are full \(a worker with 8 threads runs 8 handlers\)'
    with raises("unavailable", rf"{problem}: run more workers, raise max_handler_threads \(in Django, THREADS\)"):
        shop.call(1, timeout=TIMEOUT)
    shop.start_worker(homes[1], "larger", threads=THREADS + 1)
    shop.hang_calls(THREADS)
    assert shop.call(1) == "larger"


@pytest.mark.parametrize("is_sidecar", [False, True], ids=["worker", "sidecar"])
def test_twelve_slow_alarms_of_one_name_delay_no_other_alarm_and_no_call_behind_it(
    homes: tuple[Node, Node], tmp_path: Path, is_sidecar: bool
) -> None:
    with ExitStack() as stack:
        node = stack.enter_context(attach_node(tmp_path, *FLAGS, lease=LONG // 2)) if is_sidecar else homes[0]
        shop = Shop(stack, node, next(_unused_prefixes))
        shop.start_worker(node, "only")
        for number in range(12):
            shop.call(f"slow-{number}", "charge")
        until(lambda: len(shop.hung) >= 6)
        for _ in range(3):
            shop.call("quick", "remind")
        shop.call("quick")
        assert (len(shop.reminded), len(shop.hung)) == (3, 6)
