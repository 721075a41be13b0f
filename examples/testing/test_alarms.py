"""Tests an actor's alarm without waiting, offline and with a node. Run it with pytest."""

import hedgerow
from hedgerow.testing import Node, OfflineKey


def open_door(door: dict[str, bool], data: bytes, step: hedgerow.Step) -> None:
    door["open"] = True
    step.set_alarm(20)


def close_door(door: dict[str, bool], step: hedgerow.Step) -> None:
    door["open"] = False


doors = hedgerow.KeyState(dict, on_message=open_door, on_alarm=close_door)


def test_a_door_closes_after_20_seconds() -> None:
    door = OfflineKey(doors)
    door.send("open")
    assert (door.state, door.alarm_in) == ({"open": True}, 20)
    door.ring_alarm()
    assert door.state == {"open": False}


def test_the_closed_door_is_stored(hedgerow_node: Node) -> None:
    with hedgerow.attach(hedgerow_node.address, key_states={"doors/": doors}) as service:
        service.send_to_owner("doors/1", "open")
        hedgerow_node.ring_alarm("doors/1")
        entry = service.get("doors/1")
        assert entry
        assert entry.value == '{"open":false}'
