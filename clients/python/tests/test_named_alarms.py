"""Named alarms: their declaration, and their steps offline and with a real node."""

import asyncio
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from attached import attach, attach_node
from nodes import BINARY, FULL_TOKEN, LONG, Node, raises, until
from recording_proxy import error_response, recording_proxy
from subscriptions import HOUR, AsyncTrial, Subscription

import hedgerow
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow.testing import OfflineActor, OfflineKey, start_node

NOON = datetime(2030, 1, 2, 12, tzinfo=UTC)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    prefixes = ("--state-prefix=subscriptions/", "--state-prefix=trials/")
    with attach_node(tmp_path_factory.mktemp("node"), *prefixes, lease=LONG // 2) as node:
        yield node


def test_each_name_has_its_time_and_handler_and_a_failing_alarm_delays_no_other(
    server: Node, caplog: pytest.LogCaptureFixture
) -> None:
    with attach(server.url, actors=[Subscription]) as node:
        subscription = node.actor(Subscription, "1")
        subscription.call(Subscription.start, 2 * HOUR, 3 * HOUR, 4 * HOUR)  # it changes no field of a new key
        times = subscription.call(Subscription.times)
        assert [time and round((time - datetime.now(UTC)) / timedelta(hours=1)) for time in times] == [2, 3, 4]
        subscription.call(Subscription.mute)
        assert subscription.call(Subscription.times) == [times[0], None, times[2]]

        subscription.call(Subscription.decline, 10**6)
        subscription.call(Subscription.start, 0, 0.1, HOUR)
        until(lambda: subscription.state().fired == ["remind before plain"])
        subscription.call(Subscription.decline, 3)
        until(lambda: len(subscription.state().fired) == 2)
        name, attempt = subscription.state().fired[1].split()
        assert (name, int(attempt) > 3) == ("charge", True)
        assert any("the alarm charge of 'subscriptions/1' failed" in each for each in caplog.messages)

        subscription.call(Subscription.start, HOUR, HOUR, HOUR)
        subscription.call(Subscription.close)
        assert (subscription.call(Subscription.times), subscription.find_state()) == ([None] * 3, None)


def test_retry_alarm_takes_a_function_or_a_name(server: Node) -> None:
    with attach(server.url, actors=[Subscription]) as node:
        subscription = node.actor(Subscription, "retried")
        subscription.call(Subscription.start, HOUR, HOUR, HOUR)
        for alarm in (Subscription.charge, "charge", None, ""):
            assert node.retry_alarm(subscription.key, alarm) is False
        subscription.call(Subscription.mute)
        with raises("not_found"):
            node.retry_alarm(subscription.key, Subscription.remind)


def test_async_alarms_set_each_other_without_on_alarm(server: Node) -> None:
    async def main() -> AsyncTrial:
        async with hedgerow.attach_async(server.url, actors=[AsyncTrial], token=FULL_TOKEN, timeout=LONG) as node:
            await node.actor(AsyncTrial, "1").call(AsyncTrial.start)
            async with node.actor(AsyncTrial, "1").watch() as states:
                while not (state := await anext(states)).has_ended:
                    pass
                return state

    assert asyncio.run(main()) == AsyncTrial(warnings=2, has_ended=True)


def test_attach_sends_only_the_given_options(server: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hedgerow._attach.process._ATTACH_TIMEOUT", LONG)

    async def main(url: str) -> None:
        await hedgerow.attach_async(url, actors=[AsyncTrial], token=FULL_TOKEN, timeout=LONG)

    with recording_proxy(server) as proxy:
        proxy.on_call = lambda request, forward: error_response(pb.ErrorDetail(code="invalid_argument"))
        for start in lambda: attach(proxy.url, actors=[Subscription]), lambda: asyncio.run(main(proxy.url)):
            with raises("invalid_argument"):
                start()
    assert [request.method for request in proxy.requests] == ["Attach"] * 2
    requests = [pb.AttachRequest.from_binary(request.body) for request in proxy.requests]
    handlers = [each for request in requests if request.state_handlers for each in request.state_handlers.handlers]
    assert [named for each in handlers if each.named_alarms for named in each.named_alarms.handlers] == [
        pb.NamedAlarmHandler(name="charge", first_pause_ms=20, longest_pause_ms=70),
        pb.NamedAlarmHandler(name="remind"),
        pb.NamedAlarmHandler(name="warn"),
        pb.NamedAlarmHandler(name="end", attempts=3, timeout_ms=90_000),
    ]


@pytest.mark.parametrize(
    ("delays", "order"),
    [
        ((60, 60, 60), ["plain", "charge 1", "remind"]),
        ((30, 10, 20), ["remind before plain", "plain", "charge 1"]),
        ((61, 60, 61), ["remind before plain"]),
    ],
)
def test_offline_the_due_alarms_precede_a_call_by_time_and_then_name(
    delays: tuple[float, float, float], order: list[str]
) -> None:
    subscription = OfflineActor(Subscription, time=NOON)
    assert subscription.find_state() is None
    subscription.call(Subscription.start, *delays)
    assert subscription.call(Subscription.times) == [NOON + timedelta(seconds=delay) for delay in delays]
    subscription.advance(60)
    subscription.call(Subscription.times)
    assert subscription.find_state() == Subscription(order)


def test_offline_a_past_time_becomes_the_present() -> None:
    subscription = OfflineActor(Subscription, time=NOON)
    subscription.call(Subscription.start, HOUR, -HOUR, HOUR)
    assert subscription.alarm_time_of(Subscription.remind) == NOON


def test_offline_a_failed_alarm_stays_pending_and_a_due_time_keeps_its_attempts() -> None:
    subscription = OfflineActor(Subscription, state=Subscription(declines=2), time=NOON)
    subscription.call(Subscription.start, 10, 20, 30)
    with raises("handler_failed", "declined"):
        subscription.ring_alarm()
    subscription.ring_alarm(Subscription.remind)
    assert (subscription.time, subscription.alarm_time_of("remind")) == (NOON + timedelta(seconds=20), None)
    with raises("not_found", "no alarm 'remind'"):
        subscription.ring_alarm(Subscription.remind)
    with pytest.raises(ValueError, match="declares no alarm 'chrage'"):
        subscription.alarm_time_of("chrage")
    subscription.call(Subscription.start, 0, 20, 30)  # after the second attempt
    subscription.ring_alarm(Subscription.charge)
    assert subscription.state().fired == ["remind before plain", "charge 3"]
    subscription.call(Subscription.close)
    assert (subscription.alarm_time_of(Subscription.remind), subscription.alarm_time) == (None, None)


def test_offline_an_alarm_that_a_due_one_sets_does_not_keep_a_call_back() -> None:
    trial = OfflineActor(AsyncTrial)
    trial.call(AsyncTrial.start)
    trial.call(AsyncTrial.start)
    assert trial.state() == AsyncTrial(warnings=1)
    trial.ring_alarm(AsyncTrial.warn)
    asyncio.run(trial.ring_alarm_async(AsyncTrial.end))
    assert trial.state() == AsyncTrial(warnings=2, has_ended=True)


@dataclass
class Game:
    is_over: bool = False


@hedgerow.alarm
def forfeit(game: Game, step: hedgerow.Step) -> None:
    game.is_over = True


def test_a_key_state_takes_functions_as_its_alarms() -> None:
    def move(game: Game, data: bytes, step: hedgerow.Step) -> None:
        step.set_alarm(20, forfeit)

    key = OfflineKey(hedgerow.KeyState(Game, on_message=move, alarms=[forfeit], max_concurrent_alarms=1), time=NOON)
    key.send("")
    assert (key.alarm_time_of(forfeit), key.alarm_time) == (NOON + timedelta(seconds=20), None)
    key.ring_alarm()
    assert (key.state, key.alarm_time_of(forfeit)) == (Game(is_over=True), None)


@pytest.mark.parametrize(
    ("alarms", "act", "problem"),
    [
        ([forfeit], lambda step: step.set_alarm(1, Subscription.charge), "undeclared alarm 'charge'"),
        ([], lambda step: step.set_alarm_at(step.time, forfeit), "undeclared alarm 'forfeit'"),
        ([forfeit], lambda step: step.set_alarm(1, "forfeit"), "'forfeit' is no alarm: pass a function"),
        ([forfeit], lambda step: step.set_alarm(1, Subscription.start), "Subscription.start is no alarm"),
        ([forfeit], lambda step: step.set_alarm(1), "pass a named alarm as the second argument"),
        ([forfeit], lambda step: (step.delete(), step.set_alarm(1, forfeit)), "set_alarm follows delete"),
        ([forfeit], lambda step: step.cancel_alarm(""), "'' is invalid as an alarm's name"),
        ([], lambda step: step.cancel_alarm("retired"), "no named alarm is declared"),
        ([], lambda step: step.alarm_time_of("retired"), "no named alarm is declared"),
    ],
)
def test_a_wrong_alarm_fails_the_step(alarms: list[Any], act: Callable[[Any], None], problem: str) -> None:
    key = OfflineKey(hedgerow.KeyState(Game, on_message=lambda _, __, step: act(step), alarms=alarms))
    with raises("handler_failed", problem):
        key.send("")
    assert key.state is None


def function_named(name: str) -> Any:
    def handler(state: object, step: object) -> None: ...

    handler.__name__ = name
    return handler


def key_state_with(alarms: Any) -> object:
    return hedgerow.KeyState(Game, on_message=lambda *_: None, alarms=alarms)


def actor_with(**functions: object) -> object:
    namespace = {"call": hedgerow.method(function_named("call")), **functions}
    return hedgerow.actor("a/")(dataclass(type("A", (), namespace)))


@pytest.mark.parametrize(
    ("declare", "problem"),
    [
        (lambda: hedgerow.alarm(attempts=0), "attempts is 0: pass 1 to 2147483647"),
        (lambda: hedgerow.alarm(attempts=True), "attempts is bool"),
        (lambda: hedgerow.alarm(attempts=1.5), "is float, not int: pass an int"),  # type: ignore[call-overload]
        (lambda: hedgerow.alarm(first_pause=0), "first_pause is 0 seconds"),
        (lambda: hedgerow.alarm(timeout=timedelta(days=25)), "timeout is 2160000.0 seconds"),
        (lambda: hedgerow.alarm(first_pause=2, longest_pause=1), "first_pause exceeds longest_pause"),
        (lambda: hedgerow.alarm(function_named("_private")), "'_private' is invalid as an alarm's name"),
        (lambda: hedgerow.alarm(function_named("grüßen")), "is invalid as an alarm's name"),
        (lambda: hedgerow.alarm(function_named("a" * 65)), "is invalid as an alarm's name"),
        (lambda: hedgerow.alarm(3), "has got a int: put it right above the def"),  # type: ignore[call-overload]
        (lambda: hedgerow.alarm(Subscription.pay), "Subscription.pay has other parameters"),  # type: ignore[arg-type]
        (lambda: key_state_with({"forfeit": forfeit}), "alarms is dict: pass a list"),
        (lambda: key_state_with([function_named("a")]), "handler is no alarm"),
        (lambda: key_state_with([forfeit, forfeit]), "two alarms have the name 'forfeit'"),
        (lambda: key_state_with([AsyncTrial.end]), "only one of on_message and end is an async function"),
        (lambda: key_state_with([hedgerow.alarm(function_named(f"a{n}")) for n in range(17)]), "at most 16"),
        (lambda: actor_with(on_alarm=forfeit), "A.on_alarm is only for the alarm without a name"),
        (lambda: actor_with(a=staticmethod(forfeit)), "A.a is a staticmethod"),
        (lambda: actor_with(a=hedgerow.method(hedgerow.alarm(function_named("a")))), "A.a is a method and an alarm"),
        (lambda: actor_with(end=AsyncTrial.end), "A.end is an async function, and call is not"),
    ],
)
def test_a_wrong_declaration_of_an_alarm_fails_at_once(declare: Callable[[], object], problem: str) -> None:
    with pytest.raises((TypeError, ValueError), match=problem):
        declare()


def test_a_test_node_fires_one_name_and_no_earlier_alarm(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HEDGEROW_BINARY", str(BINARY))
    with (
        start_node(flags=["--lease", f"{LONG // 2}s"]) as node,
        hedgerow.attach(node.address, actors=[Subscription], timeout=LONG) as service,
    ):
        subscription = service.actor(Subscription, "1")
        subscription.call(Subscription.start, 2 * HOUR, HOUR, HOUR)
        node.ring_alarm(subscription.key, Subscription.charge)
        assert subscription.state().fired == ["charge 1"]
        with raises("not_found", 'has no alarm "charge"'):
            node.ring_alarm(subscription.key, "charge")
