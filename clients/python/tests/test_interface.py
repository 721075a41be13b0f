"""The clients as mocks, editors and type checkers see them."""

import inspect
from typing import Any

import pytest

import hedgerow

PAIRS = [(hedgerow.Cluster, hedgerow.AsyncCluster), (hedgerow.AttachedCluster, hedgerow.AsyncAttachedCluster)]


def methods_of(kind: type) -> dict[str, Any]:
    return {name: each for name, each in inspect.getmembers(kind, inspect.isfunction) if not name.startswith("_")}


def parameters_of(kind: type) -> dict[str, list[tuple[str, object, object]]]:
    return {
        name: [(each.name, each.kind, each.default) for each in inspect.signature(method).parameters.values()]
        for name, method in methods_of(kind).items()
    }


@pytest.mark.parametrize(("blocking", "asynchronous"), PAIRS)
def test_threads_and_asyncio_have_the_same_calls_and_defaults(blocking: type, asynchronous: type) -> None:
    assert parameters_of(blocking) == parameters_of(asynchronous)


def test_no_blocking_call_wraps_an_async_function() -> None:
    """From Python 3.14, `MagicMock(spec=...)` unwraps a method to decide whether its mock is async."""
    for kind in hedgerow.Cluster, hedgerow.AttachedCluster:
        methods = methods_of(kind).items()
        assert [name for name, method in methods if inspect.iscoroutinefunction(inspect.unwrap(method))] == []


def test_a_wrong_keyword_names_the_class_that_was_called(cluster: Any) -> None:
    with pytest.raises(TypeError, match=r"^Cluster\.get\(\)"):
        cluster.get("k", limit=1)


def checked_only_by_mypy(error: hedgerow.HedgerowError) -> bool:
    """`mypy --strict` reports an ignore comment that it does not need."""
    return error.code == "conflcit"  # type: ignore[comparison-overlap]
