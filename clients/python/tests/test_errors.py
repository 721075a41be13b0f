"""The class and the code of an error."""

import builtins
import copy
import inspect
import pickle
import re
from collections.abc import Callable
from enum import Enum
from typing import get_args

import pytest
from nodes import LONG, ROOT

import hedgerow
from hedgerow import ConflictError, HedgerowError
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._transport.wire_errors import batched_error

CODES = re.findall(r"(?m)^\| `(\w+)` +\| (?:no|maybe) ", (ROOT / "docs/reference/errors.md").read_text())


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


@pytest.mark.parametrize(
    "duplicate",
    [copy.copy, copy.deepcopy, hedgerow.RejectedError.copy, lambda error: pickle.loads(pickle.dumps(error))],
)
def test_a_copy_keeps_the_rejection_of_the_node(duplicate: Callable[[HedgerowError], HedgerowError]) -> None:
    detail = pb.ErrorDetail(code="rejected", rejection=pb.Rejection(code="full", text="try: later"))
    error = duplicate(batched_error("node", pb.BatchedError(message="another text", detail=detail)))
    assert isinstance(error, hedgerow.RejectedError)
    assert (error.rejection, error.message) == (hedgerow.Rejection("full", "try: later"), "another text")


def test_rejected_can_be_pickled_and_takes_the_value_of_an_enum() -> None:
    class Code(str, Enum):  # noqa: UP042
        FULL = "full"

    rejected = pickle.loads(pickle.dumps(hedgerow.Rejected(Code.FULL, "why")))
    assert (type(rejected), rejected.code, rejected.text) == (hedgerow.Rejected, "full", "why")
    assert str(rejected) == "full: why"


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


def test_the_cause_of_a_loss_is_read_from_the_facts_and_never_from_the_text() -> None:
    def why_of(detail: pb.ErrorDetail) -> str:
        return batched_error("node", pb.BatchedError(message="a is lost: in the text", detail=detail)).copy()._why

    facts = pb.ErrorFacts(why="in the facts")
    assert why_of(pb.ErrorDetail(code="claim_lost", reason="claim_ended", facts=facts)) == "in the facts"
    assert why_of(pb.ErrorDetail(code="claim_lost", reason="other")) == ""
    assert why_of(pb.ErrorDetail(code="claim_lost")) == ""
