"""The driver of DRIVER.md for Python with threads."""

import json
import os
import sys
import threading
import time
from typing import Any

from orders import ALARM_TIMEOUTS, Game, Order, begin, emit, end, fields_of, now, order_of_alarm

import hedgerow


def obey(game: Game, order: Order, step: hedgerow.Step) -> str:
    step_id = begin(game, order, step)
    if not order.get("awaitsSignal"):
        time.sleep(order["waitMs"] / 1000)
    elif step.lost.wait(order["waitMs"] / 1000):
        emit("signaled", id=step_id, at=now())
    if order["verb"] == "hang":
        threading.Event().wait()
    return end(step_id, game, order, step)


def call(node: hedgerow.AttachedCluster, command: dict[str, Any]) -> None:
    try:
        reply = node.send_to_owner(command["request"]["key"], command["request"]["data"])
        emit("returned", call=command["call"], reply=reply.decode())
    except hedgerow.HedgerowError as error:
        emit("returned", call=command["call"], **fields_of(error))


def read_commands(node: hedgerow.AttachedCluster) -> None:
    # Python cannot exit while a thread reads `sys.stdin`.
    with open(0, closefd=False) as lines:
        for line in lines:
            threading.Thread(target=call, args=(node, json.loads(line)), daemon=True).start()


key_states = {
    prefix: hedgerow.KeyState(
        Game,
        on_message=lambda game, data, step: obey(game, json.loads(data), step),
        on_alarm=lambda game, step: obey(game, order_of_alarm(game, step), step),
        alarm_timeout=timeout,
    )
    for prefix, timeout in ALARM_TIMEOUTS.items()
}
token = os.getenv("DRIVER_TOKEN")
# With the default number of threads, the node's limits alone would leave room for messages.
with hedgerow.attach(sys.argv[2], token=token, key_states=key_states, max_handler_threads=64) as node:
    threading.Thread(target=read_commands, args=(node,), daemon=True).start()
    emit("attached", at=now())
    node.wait_closed()
