"""Tests the loss of the leadership, and a scheduled job. Run it with pytest."""

import queue

import hedgerow
from hedgerow.testing import Node


def test_a_service_leads_again_after_a_loss(hedgerow_node: Node) -> None:
    terms: queue.Queue[hedgerow.Term] = queue.Queue()
    with hedgerow.attach(hedgerow_node.address) as service:
        service.while_leader(terms.put)
        first = terms.get()
        hedgerow_node.revoke_leadership()
        assert first.lost.is_set()
        assert terms.get().token != first.token


def test_the_report_succeeds(hedgerow_node: Node) -> None:
    hedgerow_node.client.schedule("report", "30 2 * * *", lambda run: print("reporting"))
    assert hedgerow_node.run_schedule("report").outcome == "ok"
