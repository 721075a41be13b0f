"""The fixtures. pytest imports this module in every run, so the client loads only at first use."""

import sys
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from .testing import Node

_DJANGO_TEST_RUNS = "hedgerow.django._test_runs"
"""The module that the Django app loads."""


def pytest_configure(config: pytest.Config) -> None:
    marker = "hedgerow(attach=False, workers=False, state_prefixes=(), flags=())"
    config.addinivalue_line("markers", f"{marker}: options of the fixture hedgerow_node")


@pytest.fixture
def hedgerow_node(request: pytest.FixtureRequest) -> Iterator[Node]:
    """A real Hedgerow node for this test, as a `hedgerow.testing.Node`.

    `@pytest.mark.hedgerow(...)` takes the options of `hedgerow.testing.start_node`.
    """
    from .testing import start_node

    marker = request.node.get_closest_marker("hedgerow")
    with start_node(*marker.args, **marker.kwargs) if marker else start_node() as node:
        yield node


@pytest.fixture
def hedgerow_worker(transactional_db: None) -> Iterator[Node]:
    """With pytest-django: a real node on the test database, while the project's worker runs in this process."""
    from .django.testing import _node_with_worker

    with _node_with_worker() as node:
        yield node


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Generator[None, object, object]:
    """Each test of a Django project begins without offline actors, and at the real time."""
    if runs := sys.modules.get(_DJANGO_TEST_RUNS):
        runs.reset_offline_cluster()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None]:
    yield
    if runs := sys.modules.get(_DJANGO_TEST_RUNS):
        runs.raise_unexpected_failure()
