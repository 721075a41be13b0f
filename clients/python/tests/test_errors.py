"""The class and the code of an error."""

import builtins
import copy
import inspect
import pickle
import re
from collections.abc import Callable
from typing import get_args

import pytest
from nodes import LONG, ROOT

import hedgerow
from hedgerow import ConflictError, HedgerowError

CODES = re.findall(r"(?m)^\| `(\w+)` +\|", (ROOT / "docs/reference/errors.md").read_text())


def test_each_code_of_the_manual_has_an_exported_subclass_that_shadows_no_built_in() -> None:
    assert list(get_args(hedgerow.ErrorCode)) == CODES
    for code in CODES:
        name = "TimedOutError" if code == "timeout" else f"{code.title().replace('_', '')}Error"
        assert type(HedgerowError(code, "why")) is getattr(hedgerow, name)
        assert type(HedgerowError(message="why", code=code)) is getattr(hedgerow, name)
        assert name in hedgerow.__all__
        assert not hasattr(builtins, name)


@pytest.mark.parametrize(("code", "kind"), [("conflict", ConflictError), ("of_a_newer_node", HedgerowError)])
@pytest.mark.parametrize(
    "duplicate", [copy.copy, copy.deepcopy, HedgerowError.copy, lambda error: pickle.loads(pickle.dumps(error))]
)
def test_a_copy_keeps_class_and_fields(
    code: str, kind: type[HedgerowError], duplicate: Callable[[HedgerowError], HedgerowError]
) -> None:
    error = duplicate(HedgerowError(code, "why", current="7", key="k", retry_delay=2))
    assert type(error) is kind
    assert (str(error), error.current, error.key, error.retry_delay) == (f"why ({code})", "7", "k", 2)


def test_the_signature_has_the_parameters_of_the_constructor() -> None:
    for kind in HedgerowError, ConflictError:
        assert list(inspect.signature(kind).parameters) == ["code", "message", "current", "key", "retry_delay"]


def test_a_subclass_of_the_program_keeps_its_class_and_its_constructor() -> None:
    class OrderExistsError(HedgerowError):
        def __init__(self, *, order: int) -> None:
            super().__init__("conflict", f"order {order} exists")

    assert type(OrderExistsError(order=7)) is OrderExistsError


def test_errors_of_the_node_and_of_the_client_have_their_subclass(cluster: hedgerow.Cluster) -> None:
    with pytest.raises(ConflictError):
        cluster.put("subclass", "x", if_version="outdated")
    with cluster.lock("subclass", lease=LONG), pytest.raises(hedgerow.TimedOutError):
        cluster.lock("subclass", timeout=0.01).__enter__()
    cluster.close()
    with pytest.raises(hedgerow.StoppedError):
        cluster.get("subclass")


def test_a_permit_as_a_fence_is_refused_with_the_reason(cluster: hedgerow.Cluster) -> None:
    refusal = "fence is Permit: .* broadcasts and permits have no fence"
    with cluster.semaphore("no-fence", 1) as permit, pytest.raises(TypeError, match=refusal):
        cluster.put("no-fence", "x", fence=permit)  # type: ignore[arg-type]
