"""The runner of the Python client. Its argument is "threads" or "asyncio". It makes the public calls."""

import asyncio
import ctypes
import itertools
import json
import logging
import os
import random
import sys
import threading
import traceback
from collections import defaultdict
from collections.abc import Callable, Coroutine
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass, field
from functools import partial
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import scripts
import simulation
import transfers
from modes import USES_THREADS, each_of, enter, notice, result_of, run_blocking, sleep
from program import Program, simulate_signals
from simulation import Json, events
from work import Work, run_work

import hedgerow

CLOSE_TIMEOUT = 60


@dataclass
class Call(transfers.Call):
    """The fields of all calls. Each call uses only its own."""

    key: str = ""
    value: str = "v"
    id: str | None = None
    fence: Json | None = None
    if_version: str | None = None
    if_versions: dict[str, str] = field(default_factory=dict)
    no_append: bool = False
    timeout_ms: float | None = None
    ttl_ms: float | None = None
    lease_ms: float = 10_000
    linger_ms: float = 0
    failures: int = 0
    grace_ms: float = 0
    job_timeout_ms: float | None = None
    background: bool = False
    callbacks: bool = False
    on_send: bool = False
    handler_puts: str = ""
    stream_handlers: bool = False
    key_states: list[str] = field(default_factory=list)
    on_alarm: str | None = None
    alarm_timeout_ms: float | None = None
    plain_handlers: bool = False
    counters: bool = False
    is_refused: bool = False
    owner: str | None = None
    sleeps: bool = False
    from_now: bool = False
    initial: bool = False
    bytes: int = 0


class LineCounter(logging.Handler):
    lines = warnings = 0

    def emit(self, record: logging.LogRecord) -> None:
        self.lines += 1
        self.warnings += record.levelno > logging.INFO


MIRROR_CALLBACKS: Json = {
    "on_change": lambda changes: notice(f"changed: {' '.join(sorted(each.key for each in changes))}"),
    "on_error": lambda error: notice(f"mirror failed: {error.code}"),
}


class Session:
    """One case's client, with its program. With threads, its coroutines block instead of awaiting."""

    def __init__(self, addresses: list[str], share_requests: bool, timeout_ms: float | None = None) -> None:
        self.began = simulation.now
        self._address = addresses[0]
        self._settings: Json = {"timeout": timeout_ms and timeout_ms / 1000, "share_requests": share_requests}
        self._connect = partial(hedgerow.connect if USES_THREADS else hedgerow.connect_async, addresses)
        self._cluster: Any = self._connect(**self._settings)
        self._program = Program(self._open_second)
        self._cancels: dict[int, Callable[[], object]] = {}
        self._blocks: dict[str, AsyncExitStack] = {}
        self._mirror: Any = None
        self._wakings: dict[str, Any] = defaultdict(threading.Event if USES_THREADS else asyncio.Event)
        """Each is set when the consumers of its key, prefix or topic wake."""
        self._transfers = transfers.Transfers()
        self._log = LineCounter()
        logging.getLogger("hedgerow").handlers = [self._log]

    def start(self, number: int, call: Json) -> None:
        self._cancels[number] = spawn(self._report(number, Call(**snake_case(call))))

    def cancel(self, number: int) -> None:
        self._cancels[number]()

    def finish(self) -> None:
        async def close() -> None:
            for name in list(self._blocks):
                await self._release(name)
            await result_of(self._cluster.close())
            for waking in self._wakings.values():
                waking.set()
            closed.set()

        closed = threading.Event()
        simulation.network.close()
        simulation.advance(0, closed.is_set)
        spawn(close())
        simulation.advance(CLOSE_TIMEOUT, closed.is_set)
        assert closed.is_set(), "the client does not close"

    async def _report(self, number: int, call: Call) -> None:
        try:
            events.append({"event": "return", "number": number, "value": await self._call(number, call)})
        except hedgerow.HedgerowError as error:
            if error.lost is not None:
                notice(f"lost {error.lost.start} to {error.lost.stop}")
            if isinstance(error, hedgerow.RejectedError):
                notice(f"rejected with {error.rejection.code} and {error.rejection.text}")
            events.append({"event": "failure", "number": number, "code": error.code, "message": error.message})
        except asyncio.CancelledError, KeyboardInterrupt:
            events.append({"event": "failure", "number": number, "code": "canceled", "message": ""})

    async def _call(self, number: int, call: Call) -> object:
        cluster, key, name = self._cluster, call.key, call.name
        timeout, ttl = (ms and ms / 1000 for ms in (call.timeout_ms, call.ttl_ms))
        fenced: Json = {"timeout": timeout, "fence": call.fence and SimpleNamespace(**call.fence)}
        write: Json = {**fenced, "if_version": call.if_version, "id": call.id}
        wait = 0 if call.call.startswith("try") else timeout
        match call.call:
            case "get":
                entry = await result_of(cluster.get(key, timeout=timeout))
                return entry and entry.value
            case "history":
                return len(await result_of(cluster.history(key, timeout=timeout)))
            case "list":
                return " ".join(entry.key for entry in await result_of(cluster.list(key, timeout=timeout)))
            case "keys":
                return " ".join(await result_of(cluster.keys(key, timeout=timeout)))
            case "mirror":
                callbacks = MIRROR_CALLBACKS if call.callbacks else {}
                mirror = cluster.mirror(key, timeout=timeout, background=call.background, **callbacks)
                self._mirror = await result_of(mirror)
            case "watch":
                versions = cluster.watch(
                    key, from_id=None if call.from_now or call.initial else "", initial=call.initial
                )
                await self._consume(number, call, versions, lambda entry: entry.id)
            case "watchPrefix":
                await self._consume(number, call, cluster.watch_prefix(key), lambda batch: batch.cursor)
            case "subscribe":
                await self._consume(number, call, cluster.subscribe(key), text_of_message)
            case "wake":
                self._wakings[key].set()
            case "publish":
                await result_of(cluster.publish(key, call.value.ljust(call.bytes), timeout=timeout))
            case "logLines":
                return self._log.lines
            case "warnings":
                return self._log.warnings
            case "closeMirror":
                self._mirror.close()
            case "mirrorIsSynced":
                assert self._mirror.synced == (self._mirror.error is None)
                return self._mirror.synced
            case "mirroredKeys":
                return " ".join(sorted(self._mirror))
            case "put":
                return (
                    await result_of(cluster.put(key, call.value, no_append=call.no_append, ttl=ttl, **write))
                ).version
            case "delete" | "purge":
                return (await result_of(cluster.delete(key, purge=call.call == "purge", **write))).version
            case "deletePrefix" | "purgePrefix":
                return await result_of(cluster.delete_prefix(key, purge=call.call == "purgePrefix", **fenced))
            case "transaction":
                written = cluster.transaction(if_versions=call.if_versions, delete=[key], **fenced)
                return (await result_of(written)).version
            case "update":
                return (await result_of(cluster.update(key, lambda old: f"{old or ''}+", ttl=ttl, **fenced))).value
            case "send":
                return (await result_of(cluster.send("hello", timeout=timeout))).decode()
            case "sendToOwner":
                id_ttl = call.ttl_ms and call.ttl_ms / 1000
                sent = cluster.send_to_owner(key, "hello", id=call.id, id_ttl=id_ttl, timeout=timeout)
                return (await result_of(sent)).decode()
            case "broadcast":
                return len(await result_of(cluster.broadcast("hello", timeout=timeout)))
            case "lock" | "tryLock":
                return (await self._hold(name, cluster.lock(name, timeout=wait, lease=call.lease_ms / 1000))).token
            case "permit" | "tryPermit":
                return (await self._hold(name, cluster.semaphore(name, 3, owner=call.owner, timeout=wait))).owner
            case "withPermit":
                async with AsyncExitStack() as block:
                    await enter(block, cluster.semaphore(name, 3, timeout=timeout))
                    notice("working")
                    await sleep(call.linger_ms / 1000)
            case "observe":
                await result_of(cluster.observe(callback_of(notice_members), initial=True))
            case "observeOwned":
                await result_of(cluster.observe_owned(key_observer_of(call), initial=True))
            case "isLeader":
                return cluster.is_leader
            case "owned":
                owned = cluster.owned(key)
                return owned and owned.token
            case "schedule":
                times: Json = {
                    "grace": call.grace_ms / 1000,
                    "timeout": call.job_timeout_ms and call.job_timeout_ms / 1000,
                }
                start = partial(cluster.schedule, name, "@yearly", time_zone="UTC", **times)
                self._program.schedules.append(await self._start_work(cluster, call.script, start))
            case "whileLeader" if call.script:
                await self._start_work(cluster, call.script, cluster.while_leader)
            case "whileLocked" if call.script:
                await self._start_work(cluster, call.script, partial(cluster.while_locked, name))
            case "runSchedule":
                await result_of(cluster.run_schedule(name, timeout=timeout))
            case "eraseActor":
                erased = await result_of(cluster.erase_actor(key, timeout=timeout))
                return f"{str(erased.had_state).lower()} {erased.alarms} {erased.ids}"
            case "inspectActor":
                return actor_lines(await result_of(cluster.inspect_actor(key, timeout=timeout)))
            case "retryAlarm":
                return await result_of(cluster.retry_alarm(key, name, timeout=timeout))
            case "retryQueuedCall":
                return await result_of(cluster.retry_queued_call(key, call.id, timeout=timeout))
            case "retryActivity":
                return await result_of(cluster.retry_activity(key, call.id, timeout=timeout))
            case "cancelActivity":
                return await result_of(cluster.cancel_activity(key, call.id, timeout=timeout))
            case "pauseSchedule":
                await result_of(cluster.pause_schedule(name, timeout=timeout))
            case "release":
                await self._release(name)
            case "attach":
                attach = hedgerow.attach if USES_THREADS else hedgerow.attach_async
                options: Json = {**self._settings, "on_send": handler_of(call) if call.on_send else None}
                options |= script_handlers_of(call)
                if call.stream_handlers:
                    options |= dict.fromkeys(("on_stream", "on_stream_broadcast"), transfers.handle_stream)
                try:
                    self._cluster = await result_of(attach(self._address, background=call.background, **options))
                except ValueError as error:
                    raise hedgerow.HedgerowError("invalid_argument", str(error)) from error
            case "whileLeader":
                await result_of(cluster.while_leader(task_of("leading", call)))
            case "whileOwner":
                await result_of(cluster.while_owner(key, task_of("owning", call)))
            case "whileLocked":
                await result_of(cluster.while_locked(name, task_of("holding", call)))
            case "run":
                await run_work(call.script, Work(cluster, None, program=self._program))
            case "closeOnSignal":
                self._settings["close_on_signal"] = True
                self._cluster = self._connect(**self._settings)
            case "close":
                await result_of(cluster.close())
            case _:
                return await self._transfers.call(cluster, call, timeout, partial(report_element, number))
        return None

    async def _start_work(self, cluster: Any, script: str, start: Callable[[Callable[..., object]], Any]) -> Any:
        """Starts a job or task that follows the script."""

        async def work(claim: Any) -> None:
            await run_work(script, Work(cluster, claim.lost, lambda: background.stop(), self._program))

        background = await result_of(start(callback_of(work)))
        return background

    async def _open_second(self, script: str) -> Any:
        second = self._connect(**self._settings | {"close_on_signal": False})
        await self._start_work(second, script, partial(second.while_locked, "second"))
        return second

    async def _consume(self, number: int, call: Call, manager: Any, text_of: Callable[[Any], str]) -> None:
        async def take(text: str) -> None:
            report_element(number, text)
            if call.sleeps:
                await result_of(self._wakings[call.key].wait())

        async with AsyncExitStack() as block:
            elements = await enter(block, manager)
            if call.call == "subscribe":
                await take("subscribed")
            async for element in each_of(elements):
                await take(text_of(element))

    async def _hold(self, name: str, manager: Any) -> Any:
        async def notice_loss() -> None:
            await result_of(claim.lost.wait())
            if self._blocks.get(name) is block:
                notice(f"{name} is lost")

        block = AsyncExitStack()
        claim = await enter(block, manager)
        self._blocks[name] = block
        spawn(notice_loss())
        return claim

    async def _release(self, name: str) -> None:
        with suppress(hedgerow.HedgerowError):  # the end of a block reports a loss again
            await self._blocks.pop(name).aclose()


def report_element(number: int, text: str) -> None:
    events.append({"event": "element", "number": number, "text": text})


def text_of_message(message: Any) -> str:
    return ("gap" if message.gap else "") + str(message.data, "utf-8").rstrip()


def task_of(role: str, call: Call) -> Callable[[Any], object]:
    linger, attempts = call.linger_ms / 1000, itertools.count()

    async def notice_abort(lost: Any) -> None:
        await result_of(lost.wait())
        notice(f"failed attempt: {(lost.source if USES_THREADS else lost).reason.code}")

    async def work(grant: Any) -> None:
        notice(f"{role} under {grant.token}")
        if next(attempts) < call.failures:
            spawn(notice_abort(grant.lost))
            raise OSError("the disk is full")
        with suppress(asyncio.CancelledError):
            await result_of(grant.lost.wait())
        notice(f"no longer {role}")
        if USES_THREADS:
            simulation.sleep(linger)
            return
        lingering = asyncio.create_task(asyncio.sleep(linger))
        while not lingering.done():
            with suppress(asyncio.CancelledError):
                await asyncio.shield(lingering)

    return callback_of(work)


def handler_of(call: Call) -> Callable[..., object]:
    async def handle(_: bytes, message: Any) -> None:
        if call.handler_puts:
            await result_of(message.node.put(call.handler_puts, "v", fence=message))

    return callback_of(handle)


def script_handlers_of(call: Call) -> Json:
    async def on_message(game: scripts.Game, data: bytes, step: hedgerow.Step[Any]) -> str:
        return await scripts.run_step(data.decode(), game, step, result_of)

    async def on_alarm(game: scripts.Game, step: hedgerow.Step[Any]) -> None:
        await scripts.run_step(call.on_alarm or "", game, step, result_of)

    async def on_plain(data: bytes, message: Any) -> str:
        return await scripts.run_plain(data.decode(), message, result_of)

    handlers: Json = {
        "on_message": callback_of(on_message),
        "on_alarm": None if call.on_alarm is None else callback_of(on_alarm),
        "alarm_timeout": call.alarm_timeout_ms and call.alarm_timeout_ms / 1000,
    }
    plain_names = ("on_key", "on_send", "on_broadcast") if call.plain_handlers else ()
    key_states = {prefix: hedgerow.KeyState(scripts.Game, **handlers) for prefix in call.key_states}
    actors = [scripts.Counter if USES_THREADS else scripts.AsyncCounter] if call.counters else []
    return {"key_states": key_states, "actors": actors, **dict.fromkeys(plain_names, callback_of(on_plain))}


def key_observer_of(call: Call) -> Callable[..., object]:
    async def observe(change: Any) -> None:
        await sleep(call.linger_ms / 1000)
        notice(f"{'gained' if call.key in change.gained else 'lost'} {call.key}")

    return callback_of(observe)


async def notice_members(members: list[Any]) -> None:
    notice(f"members: {' '.join(member.address for member in members)}")


def callback_of(function: Callable[..., Coroutine[Any, Any, object]]) -> Callable[..., object]:
    """With threads, the client takes only plain functions."""
    return (lambda *arguments: run_blocking(function(*arguments))) if USES_THREADS else function


def spawn(work: Coroutine[Any, Any, None]) -> Callable[[], object]:
    """Starts a thread or a task. Returns the function that cancels it, for a thread as Ctrl-C does."""

    async def exit_on_error() -> None:
        try:
            await work
        except Exception:
            traceback.print_exc()
            os._exit(1)

    def interrupt() -> None:
        ctypes.pythonapi.PyThreadState_SetAsyncExc(
            ctypes.c_ulong(thread.ident or 0), ctypes.py_object(KeyboardInterrupt)
        )
        simulation.wake_sleepers()
        thread.join()

    if not USES_THREADS:
        return asyncio.run_coroutine_threadsafe(exit_on_error(), loop).cancel
    thread = threading.Thread(target=run_blocking, args=[exit_on_error()], daemon=True)
    thread.start()
    return interrupt


def stimulate(session: Session, do: str, **fields: Any) -> None:
    actions: dict[str, Callable[..., None]] = {
        "call": session.start,
        "cancel": session.cancel,
        "respond": simulation.network.respond,
    }
    actions[do](**fields)


def actor_lines(info: hedgerow.ActorInfo) -> str:
    lines: list[list[object]] = [
        [info.key, info.state, info.owner, info.has_more_queued_calls, ",".join(info.unreported_nodes)],
        *([a.name, a.phase, a.time and a.time.year, a.attempts, a.error] for a in info.alarms),
        *(
            [
                a.id,
                a.name,
                a.phase,
                a.started_at.year,
                a.time and a.time.year,
                a.attempts,
                a.error,
                a.is_canceled,
                a.worker,
            ]
            for a in info.activities
        ),
        *([c.id, c.message, c.phase, c.queued_at.year, c.attempts, c.error] for c in info.queued_calls),
        *([s.kind, s.name, s.stage, s.worker, s.age.seconds, s.waiting_calls, s.is_abandoned] for s in info.running),
    ]
    return "\n".join("|".join("" if each is None else str(each).lower() for each in line) for line in lines)


def snake_case(fields: Json) -> Json:
    return {"".join(f"_{c.lower()}" if c.isupper() else c for c in name): value for name, value in fields.items()}


simulation.install()
simulate_signals()
logging.getLogger("hedgerow").setLevel(logging.INFO)
# A closing client would wait for the log's thread in simulated time, which passes before that thread runs.
patch("hedgerow._runtime.log_queue._install_filters").start()
if not USES_THREADS:
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()

for line in sys.stdin:
    command, seconds = snake_case(json.loads(line)), 0
    match command.pop("do"):
        case "begin":
            random.seed(os.environ.get("TEST_SEED", "0"))
            simulation.network = simulation.Network()
            session = Session(**command)
        case "call" | "cancel" | "respond" as do:
            stimulate(session, do, **command)
        case "together":
            for each in command["commands"]:
                stimulate(session, **each)
        case "wait":
            seconds = command["ms"] / 1000
        case "finish":
            session.finish()
        case unknown:
            raise ValueError(f"there is no command {unknown}")
    simulation.advance(seconds, lambda: events)
    print(json.dumps({"nowMs": (simulation.now - session.began) * 1000, "events": events}), flush=True)
    events.clear()
