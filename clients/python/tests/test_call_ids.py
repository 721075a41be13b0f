"""Calls with an id, with a real node."""

import asyncio
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from unittest.mock import patch

import pydantic
import pytest
from attached import attach, attach_node
from nodes import LONG, Node, connect, connect_async, raises
from recording_proxy import Forward, Request, Response, error_response, recording_proxy
from subscriptions import HOUR, Subscription

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._transport.call_with_id import send_call_with_id

BAD_GATEWAY = Response(502, "text/html", b"")


class Label(pydantic.BaseModel):
    numbers: set[int]
    color: str = "white"


@hedgerow.actor("parcels/")
@dataclass
class Parcel:
    labels: int = 0

    @hedgerow.method
    def add(self, step: hedgerow.Step, label: Label) -> int:
        self.labels += 1
        return self.labels

    @hedgerow.method
    def add_all(self, step: hedgerow.Step, labels: dict[str, Label]) -> int:
        self.labels += len(labels)
        return self.labels


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    def relay(state: object, data: bytes, step: hedgerow.Step) -> bytes:
        return step.node.send_to_owner("subscriptions/relayed", data, id="inner")

    def erase(state: object, data: bytes, step: hedgerow.Step) -> None:
        step.node.erase_actor(step.key, timeout=5)

    prefixes = [f"--state-prefix={name}/" for name in ("subscriptions", "relays", "erasers", "parcels")]
    relays = {
        "relays/": hedgerow.KeyState(dict, on_message=relay),
        "erasers/": hedgerow.KeyState(dict, on_message=erase),
    }
    with (
        attach_node(tmp_path_factory.mktemp("node"), *prefixes, lease=LONG // 2) as node,
        attach(node.url, actors=[Subscription, Parcel], key_states=relays),
    ):
        yield node


def test_a_retry_from_any_client_gets_the_first_result_or_rejection_without_a_step(server: Node) -> None:
    async def retry() -> int:
        async with connect_async(server.url) as other:
            return await other.actor(Subscription, "1").with_id("paid").call(Subscription.pay, cents=5)

    with connect(server.url) as cluster:
        subscription = cluster.actor(Subscription, "1")
        assert subscription.with_id("paid").call(Subscription.pay, 5) == 5
        assert subscription.call(Subscription.pay, 10) == 15
        assert asyncio.run(retry()) == 5
        assert cluster.send_to_owner(subscription.key, '{"method":"pay","args":[5]}', id="paid") == b"5"
        with raises("conflict"):
            subscription.with_id("paid").call(Subscription.pay, 100)
        for _ in range(2):
            with raises("rejected", "pay more than 15"):
                subscription.with_id("refused").call(Subscription.pay, 1)
            subscription.call(Subscription.close)


def test_the_order_of_a_set_in_a_model_causes_no_conflict(server: Node) -> None:
    """The order of a set of texts differs between processes. That of these numbers differs in one."""
    labels = [Label.model_validate({"numbers": numbers}) for numbers in ([0, 64], [64, 0])]
    assert labels[0].model_dump_json() != labels[1].model_dump_json()
    with connect(server.url) as cluster:
        assert [cluster.actor(Parcel, "1").with_id("a").call(Parcel.add, label) for label in labels] == [1, 1]


def test_the_order_of_a_dict_of_models_causes_no_conflict(server: Node) -> None:
    label = Label(numbers=set())
    with connect(server.url) as cluster:
        parcel = cluster.actor(Parcel, "2").with_id("a")
        assert [parcel.call(Parcel.add_all, dict.fromkeys(names, label)) for names in ("ab", "ba")] == [2, 2]


def test_a_call_with_an_id_from_a_handler_names_its_callers(server: Node) -> None:
    with (
        connect(server.url) as cluster,
        patch("hedgerow._async_cluster.send_call_with_id", wraps=send_call_with_id) as send,
    ):
        assert cluster.send_to_owner("relays/1", '{"method":"pay","args":[5]}', id="outer") == b"5"
    requests = [call.args[1] for call in send.call_args_list]
    assert {(request.id, request.has_field("callers")) for request in requests} == {("outer", False), ("inner", True)}


def node_error(code: str, rejection: str = "") -> Response:
    return error_response(pb.ErrorDetail(code=code, rejection=pb.Rejection(code=rejection) if rejection else None))


@pytest.mark.parametrize(
    ("responses", "code"),
    [
        pytest.param([BAD_GATEWAY, None], None, id="a lost response is retried"),
        pytest.param([node_error("stopped"), node_error("moved"), None], None, id="a stopped node is retried"),
        pytest.param([node_error("outcome_unknown")], "outcome_unknown", id="the node has retried already"),
        pytest.param([node_error("handler_failed")], "handler_failed", id="a failure is not retried"),
        pytest.param([BAD_GATEWAY, BAD_GATEWAY], "outcome_unknown", id="there is one retry"),
        pytest.param([BAD_GATEWAY, node_error("no_handler")], "outcome_unknown", id="a refusal proves nothing"),
        pytest.param([BAD_GATEWAY, node_error("rejected", "late")], "rejected", id="a rejection is the result"),
        pytest.param(
            [BAD_GATEWAY, node_error("rejected", "hedgerow.unknown_method")],
            "outcome_unknown",
            id="an invalid call proves nothing",
        ),
    ],
)
def test_the_client_retries_once_if_its_node_fails(
    server: Node, responses: list[Response | None], code: str | None
) -> None:
    """Each request reaches the node. None passes its response on."""
    replacements = iter(responses)

    def replace(_: Request, forward: Forward) -> Response:
        response = forward()
        return next(replacements, None) or response

    id = str(uuid.uuid4())
    with connect(server.url) as direct, recording_proxy(server) as proxy, connect(proxy.url) as cluster:
        direct.actor(Subscription, id).call(Subscription.times)  # the key has its owner
        proxy.on_call = replace
        subscription = cluster.actor(Subscription, id).with_id("a", ttl=HOUR)
        if code is None:
            assert subscription.call(Subscription.pay, 5) == 5
        else:
            with raises(code):
                subscription.call(Subscription.pay, 5)
        assert direct.actor(Subscription, id).state().paid == 5
    assert [request.method for request in proxy.requests] == ["SendToOwnerOnce"] * len(responses)
    (body,) = {request.body for request in proxy.requests}
    ttl = pb.SendToOwnerOnceRequest.from_binary(body).id_ttl
    assert ttl is not None
    assert ttl.to_seconds() == HOUR


def test_a_wrong_id_or_ttl_is_refused_before_a_request() -> None:
    with connect("http://127.0.0.1:1") as cluster:
        with pytest.raises(ValueError, match="id is empty"):
            cluster.actor(Subscription, "1").with_id("")
        with pytest.raises(TypeError, match="id is NoneType"):
            cluster.actor(Subscription, "1").with_id(None)  # type: ignore[arg-type]
        with pytest.raises(ValueError, match=r"ttl is 0\.5 seconds"):
            cluster.actor(Subscription, "1").with_id("a", 0.5)
        with pytest.raises(ValueError, match="id_ttl has no effect without id"):
            cluster.send_to_owner("k", "", id_ttl=60)


def test_a_handler_that_awaits_its_own_erasure_gets_the_cause_and_the_fix(server: Node) -> None:
    with connect(server.url) as cluster, raises("handler_failed", "let the alarm of another actor erase"):
        cluster.send_to_owner("erasers/1", b"")


def test_an_erasure_forgets_one_actor_with_its_alarms_and_ids(server: Node) -> None:
    async def erase(key: str) -> hedgerow.ErasedActor:
        async with connect_async(server.url) as other:
            return await other.erase_actor(key)

    with connect(server.url) as cluster:
        first, second = cluster.actor(Subscription, "erased"), cluster.actor(Subscription, "erased2")
        first.call(Subscription.start, HOUR, HOUR, HOUR)
        for each in first, second:
            each.with_id("paid").call(Subscription.pay, 5)
        assert cluster.erase_actor(first.key) == hedgerow.ErasedActor(had_state=True, alarms=3, ids=1)
        assert (first.find_state(), second.state().paid) == (None, 5)
        assert asyncio.run(erase(first.key)) == hedgerow.ErasedActor(had_state=False, alarms=0, ids=0)
        assert asyncio.run(erase(second.key)) == hedgerow.ErasedActor(had_state=True, alarms=0, ids=1)
        assert first.with_id("paid").call(Subscription.pay, 7) == 7
        assert not cluster.erase_actor(f"{first.key} ").found
        with raises("invalid_argument", "state prefix"):
            cluster.erase_actor("plain")
