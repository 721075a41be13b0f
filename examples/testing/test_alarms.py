"""Tests an actor's alarm without waiting, offline and with a node. Run it with pytest."""

from dataclasses import dataclass

import hedgerow
from hedgerow.testing import Node, OfflineActor


@hedgerow.actor("doors/")
@dataclass
class Door:
    is_open: bool = False

    @hedgerow.method
    def open(self, step: hedgerow.Step) -> None:
        self.is_open = True
        step.set_alarm(20)

    def on_alarm(self, step: hedgerow.Step) -> None:
        self.is_open = False


def test_a_door_closes_after_20_seconds() -> None:
    door = OfflineActor(Door)
    door.call(Door.open)
    opened_at = door.time
    door.ring_alarm()
    assert door.state() == Door(is_open=False)
    assert (door.time - opened_at).seconds == 20


def test_the_closed_door_is_stored(hedgerow_node: Node) -> None:
    with hedgerow.attach(hedgerow_node.address, actors=[Door]) as service:
        door = service.actor(Door, "1")
        door.call(Door.open)
        assert door.state().is_open
        hedgerow_node.ring_alarm(door.key)
        assert not door.state().is_open
