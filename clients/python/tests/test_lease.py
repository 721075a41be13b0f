"""The counting of a lease, with a clock that the test moves."""

import asyncio

import pytest
from protobuf.wkt import Duration

from hedgerow._claims.claim import Claim, Grant
from hedgerow._claims.renewer import Renewer
from hedgerow._transport.calls import Calls
from hedgerow._transport.connection import Connection

LEASE = Duration(seconds=8)


def use_clock(monkeypatch: pytest.MonkeyPatch, times: list[float]) -> None:
    for module in ("claim", "renewer", "renewal_group"):
        monkeypatch.setattr(f"hedgerow._claims.{module}.now", lambda: times[-1])


def renewer() -> Renewer:
    return Renewer(Calls([Connection("http://node.test", None, None, None, None, False)], None))


@pytest.mark.parametrize(
    ("granted_at", "renewed_at", "lost_at"),
    [
        pytest.param(0.5, None, 8, id="a quick grant counts from its request"),
        pytest.param(3, 5, 11, id="after a wait only a renewal counts, from its request"),
    ],
)
def test_a_late_response_does_not_extend_the_lease(
    monkeypatch: pytest.MonkeyPatch, granted_at: float, renewed_at: float | None, lost_at: float
) -> None:
    times = [granted_at]
    use_clock(monkeypatch, times)

    async def renew(*_: object) -> Duration:
        assert renewed_at is not None
        times.append(renewed_at)
        return LEASE

    async def main() -> None:
        claim = Claim("lock", Grant("1", LEASE, renew, lambda _: asyncio.sleep(0)), 0, renewer())
        await claim.confirm()
        times.append(lost_at - 0.001)
        assert not claim.lost.for_threads.is_set()
        times.append(lost_at)
        assert claim.lost.for_threads.is_set()
        await claim.release()

    asyncio.run(main())


def test_a_renewal_that_returns_after_the_deadline_does_not_revive_the_claim(monkeypatch: pytest.MonkeyPatch) -> None:
    times = [0.0]
    use_clock(monkeypatch, times)

    async def main() -> None:
        renewed = asyncio.Event()

        async def renew(*_: object) -> Duration:
            times.append(8)
            renewed.set()
            return LEASE

        claim = Claim("lock", Grant("1", LEASE, renew, lambda _: asyncio.sleep(0)), 0, renewer())
        await claim.confirm()
        times.append(7)
        await renewed.wait()
        assert claim.lost.is_set()
        await claim.release()

    asyncio.run(main())


def test_a_lease_that_ends_during_a_suspend_wakes_blocked_work(monkeypatch: pytest.MonkeyPatch) -> None:
    times = [0.0]
    use_clock(monkeypatch, times)

    async def renew(*_: object) -> None:
        pytest.fail("no renewal is due")

    async def main() -> None:
        claim = Claim("lock", Grant("1", Duration(seconds=3600), renew, lambda _: asyncio.sleep(0)), 0, renewer())
        await asyncio.sleep(0)  # the claim sets its timer
        times.append(3600)
        await asyncio.wait_for(claim.lost.wait(), 40)
        await claim.release()

    asyncio.run(main())


def test_a_slow_renewal_can_start_the_next_one_as_an_eager_task(monkeypatch: pytest.MonkeyPatch) -> None:
    times = [0.0]
    use_clock(monkeypatch, times)

    async def main() -> None:
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
        renewed_thrice = asyncio.Event()

        async def renew(*_: object) -> Duration:
            await asyncio.sleep(0)
            if len(times) < 4:
                times.append(times[-1] + 1.5)  # the next renewal is then due at once
            else:
                renewed_thrice.set()
            return LEASE

        claim = Claim("lock", Grant("1", LEASE, renew, lambda _: asyncio.sleep(0)), 0, renewer())
        times.append(1)
        await asyncio.wait_for(renewed_thrice.wait(), 40)
        assert not claim.lost.is_set()
        await claim.release()

    asyncio.run(main())
