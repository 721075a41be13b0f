"""The call of `Status` before a permit with a named owner, which detects a node of the oldest release."""

import pytest
from nodes import LONG, raises

from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._older import HoldSupport
from hedgerow._runtime.clock import now


def test_only_a_recent_status_in_which_all_members_name_a_release_spares_the_call(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def status_of(*releases: str) -> pb.StatusResponse:
        return pb.StatusResponse(
            settings=pb.NodeSettings(), members=[pb.MemberStatus(release=each) for each in releases]
        )

    monkeypatch.setattr("hedgerow._older._HOLD_SUPPORT_VALIDITY", 10 * LONG)
    support, known = HoldSupport(), list[bool]()
    for status, age in (status_of("0.6.0"), 10 * LONG), (status_of("0.6.0"), 0), (status_of("0.6.0", ""), 0):
        support.check(status, now() - age)
        known.append(support.is_known)
    assert known == [False, True, False]
    with raises("not_supported"):
        support.check(pb.StatusResponse(), now())
