"""The roles for which a process has work: leading, and owning keys."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from typing import Literal

from .._errors import HedgerowError
from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._log import logger
from .._tasks import Background
from .handler_call import Handler

Role = Literal["leads", "owns"]

_HANDLER_ROLES: Mapping[str, Role] = {"on_stream": "leads", "on_send": "leads", "on_key": "owns"}
_UNUSED_WARNINGS: Mapping[Role, str] = {
    "leads": "is_leader is false, since this process has no work for a leader: pass on_send, or call while_leader",
    "owns": "owned returns None, since this process has no work for keys: pass on_key, or call observe_owned",
}


class Roles:
    """A process has a role while a handler, task or observer uses it. `on_change` is called when that changes."""

    def __init__(
        self,
        address: str,
        handlers: Mapping[str, Handler],
        has_key_states: bool,
        on_change: Callable[[], None],
    ) -> None:
        self._address = address
        self._handlers = handlers
        self._on_change = on_change
        self._has_key_states = has_key_states
        self._handler_names: dict[Role, str] = {"owns": "key_states"} if has_key_states else {}
        self._handler_names |= {role: name for name, role in _HANDLER_ROLES.items() if name in handlers}
        self._users = Counter(self._handler_names.keys())
        self._due_warnings = dict(_UNUSED_WARNINGS)
        self._logged_as_unsupported: set[Role] = set()

    @property
    def suit_worker(self) -> bool:
        """Whether the process has handlers of states and no others."""
        return self._has_key_states and not self._handlers

    def add_user(self, role: Role, work: Background) -> Background:
        """Counts a task or observer until it ends, and returns it."""
        self._count(role, 1)
        work._task.add_done_callback(lambda _: self._count(role, -1))
        return work

    def report(self, node: pb.AttachResponse) -> pb.ProcessRoles:
        """The roles for a renewal. It omits those that the node cannot give."""
        if node.is_worker:
            return pb.ProcessRoles(owns=self._has_key_states)
        leads = bool(self._users["leads"] and node.leader_lock)
        owns = bool(self._users["owns"] and node.shards)
        handles_send = leads and "on_send" in self._handlers
        has_leader_task = leads and self._users["leads"] > (1 if "leads" in self._handler_names else 0)
        return pb.ProcessRoles(
            leads=leads,
            owns=owns,
            handles_send=handles_send,
            handles_broadcast="on_broadcast" in self._handlers,
            handles_key=owns and "on_key" in self._handlers,
            has_leader_task=has_leader_task or None,
            handles_stream=(leads and "on_stream" in self._handlers) or None,
            handles_stream_broadcast="on_stream_broadcast" in self._handlers or None,
        )

    def unsupported_error(self, node: pb.AttachResponse, role: Role, what: str) -> HedgerowError | None:
        """The error of work that needs a role which the node cannot give."""
        address = self._address
        if node.is_worker:
            return worker_error(what)
        if role == "leads" and not node.leader_lock:
            return HedgerowError("not_supported", f"{what} needs a leader, and {address} has no store: set its --store")
        if role == "owns" and not node.shards:
            return HedgerowError("not_supported", f"{what} needs shards, and {address} has none: set its --shards")
        return None

    def unsupported_errors(self, node: pb.AttachResponse) -> Iterator[HedgerowError]:
        """The same for all present work."""
        if node.is_worker:
            yield from map(worker_error, self._sidecar_work()[:1])
            return
        for role in dict.fromkeys(_HANDLER_ROLES.values()):
            what = self._handler_names.get(role, "a task")
            if self._users[role] and (error := self.unsupported_error(node, role, what)):
                yield error

    def log_unsupported(self, role: Role, error: HedgerowError) -> None:
        """Logs once for each role."""
        if role not in self._logged_as_unsupported:
            self._logged_as_unsupported.add(role)
            logger.warning("the node cannot give this process its work: %s", error)

    def warn_if_unused(self, role: Role, is_worker: bool) -> None:
        """Warns once for each role. Any thread may call it."""
        if not self._users[role] and (text := self._due_warnings.pop(role, None)):
            logger.warning(worker_error("is_leader").message if is_worker else text)

    def _sidecar_work(self) -> list[str]:
        """Names the work that a worker cannot do."""
        work = list(self._handlers)
        if self._users["leads"]:
            work.append("while_leader")
        if self._users["owns"] > self._has_key_states:
            work.append("while_owner or observe_owned")
        return work

    def _count(self, role: Role, change: int) -> None:
        had_role = self._users[role] > 0
        self._users[role] += change
        if had_role != (self._users[role] > 0):
            self._on_change()


def worker_error(what: str) -> HedgerowError:
    fix = "use actors, while_locked or topics, or attach to a node beside this process"
    return HedgerowError("not_supported", f"{what} needs a sidecar, but the nodes have --workers: {fix}")


def sidecar_error(node: str, has_several_addresses: bool) -> HedgerowError:
    """The error of a process that must be a worker, at a node without `--workers`."""
    subject, other_fix = "this process", "restart the process"
    if has_several_addresses:
        subject, other_fix = "a process with several addresses", "pass only the URL of the node beside this process"
    fix = f"give all nodes --workers, or {other_fix}"
    return HedgerowError("not_supported", f"{subject} is a worker, but {node} takes none: {fix}")


def no_fence_error() -> HedgerowError:
    fix = "keep the value in the actor's state, or take a lock and fence the write with that"
    return HedgerowError("not_supported", f"owned: a worker owns no key, so its step has no fence: {fix}")
