"""Tests that an export stops when it loses its lock. Run it with pytest."""

from collections.abc import Iterator

import pytest

import hedgerow
from hedgerow.testing import Node


def export(cluster: hedgerow.Cluster, rows: Iterator[str]) -> None:  # the code under test
    with cluster.lock("export") as held:
        for row in rows:
            cluster.put("exported", row, fence=held)


def test_an_export_stops_without_its_lock(hedgerow_node: Node) -> None:
    def rows() -> Iterator[str]:
        yield "first"
        hedgerow_node.revoke_lock("export")
        yield "second"

    with pytest.raises(hedgerow.HedgerowError):
        export(hedgerow_node.client, rows())
    last = hedgerow_node.client.get("exported")
    assert last
    assert last.value == "first"
