"""A schedule whose expression needs an update of the nodes."""

from datetime import datetime
from unittest.mock import patch

import pytest
from nodes import Node, connect, until
from streaming_proxy import streaming_proxy


@pytest.mark.parametrize("form", ["@every", "L, the last day of the month,"])
def test_a_schedule_outlasts_the_refusal_of_an_older_node(
    node: Node, caplog: pytest.LogCaptureFixture, form: str
) -> None:
    times: list[datetime] = []
    with streaming_proxy(node) as proxy, connect(proxy.url) as cluster:
        with patch.dict(proxy.failures, AcquireRun=("invalid_argument", f"schedule: {form} is not supported: give")):
            cluster.schedule(f"older-{form[0]}", "@every 1s", lambda run: times.append(run.time))
            until(lambda: "need nodes of release 0.6.0" in caplog.text)
        until(lambda: times)
    assert times[0].microsecond == 0
