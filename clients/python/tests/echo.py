"""Calls between a sender and an owner that each declare their own type, without a node."""

import json
from dataclasses import make_dataclass
from typing import Any

import hedgerow
from hedgerow._actors.declaration import declaration_of
from hedgerow._actors.dispatch import translating_refusals
from hedgerow.testing import OfflineKey


class Echo:
    """An actor whose method `echo` takes and returns the given type."""

    def __init__(self, annotation: object) -> None:
        self.received: list[Any] = []

        def echo(_: object, step: hedgerow.Step, value: object) -> object:
            self.received.append(value)
            return value

        echo.__annotations__ = {"value": annotation, "return": annotation}
        kind: type = hedgerow.actor("echoes/")(make_dataclass("Echo", [], namespace={"echo": hedgerow.method(echo)}))
        self.method = declaration_of(kind).method_of(echo)
        self.key = OfflineKey(declaration_of(kind).key_state)

    def call(self, value: object, owner: Echo | None = None) -> Any:
        return self.method.decode_result("k", (owner or self).send(self.method.encode_call([value], {})))

    def call_with_json(self, tree: object) -> Any:
        """As a sender in another language."""
        return json.loads(self.send(json.dumps({"method": "echo", "args": [tree]})))

    def result_of_json(self, tree: object) -> Any:
        """As from an owner in another language."""
        return self.method.decode_result("k", json.dumps(tree).encode())

    def send(self, message: str) -> bytes:
        with translating_refusals("k"):
            reply: bytes = self.key.send(message)
        return reply
