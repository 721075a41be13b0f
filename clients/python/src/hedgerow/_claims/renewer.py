"""Renews all locks, permits and attempts of a client. It puts each claim into a group, which one request renews."""

import asyncio
import math
from dataclasses import dataclass, field

from .._runtime.clock import now
from .._runtime.log_queue import protect_loop
from .._transport.calls import Calls
from .claim import Claim
from .renewal_group import RenewalGroup, RenewalRequest


@dataclass
class ClaimKind:
    """The claims that could share requests, such as all permits."""

    key: object
    count: int = 0
    refused_until: float = -math.inf
    """The kind shares no request before this time, since a node or proxy has refused one."""
    groups: list[RenewalGroup] = field(default_factory=list)
    duplicates: dict[RenewalRequest, None] = field(default_factory=dict)
    """The duplicates that count towards the client's limit, oldest first."""


class Renewer:
    def __init__(self, calls: Calls) -> None:
        self.calls = calls
        self.duplicate_weight = 0
        """Total weight of the duplicates of all kinds."""
        self._kinds: dict[object, ClaimKind] = {}
        self._groups: dict[Claim, RenewalGroup] = {}

    def add(self, claim: Claim) -> None:
        """Renews the claim until `remove` is called."""
        key = (asyncio.get_running_loop(), claim.grant.kind)  # a program may use one client on several loops
        if (kind := self._kinds.get(key)) is None:
            protect_loop(key[0])
            kind = self._kinds.setdefault(key, ClaimKind(key))
        kind.count += 1
        self._join(claim, kind)

    def remove(self, claim: Claim) -> None:
        if claim in self._groups:
            kind = self._leave(claim)
            kind.count -= 1
            if kind.count == 0:
                del self._kinds[kind.key]

    def regroup(self, claim: Claim) -> None:
        """Moves a claim from its own calls to a shared request, or back."""
        self._join(claim, self._leave(claim))

    def _join(self, claim: Claim, kind: ClaimKind) -> None:
        shared = claim.grant.shared
        if shared is None or claim.needs_own_call or now() < kind.refused_until:
            group = RenewalGroup(self, kind)
        elif unfilled := [each for each in kind.groups if len(each.members) < shared.max_claims]:
            group = unfilled[0]
        else:
            kind.groups.append(group := RenewalGroup(self, kind, shared))
        self._groups[claim] = group
        group.add(claim)

    def _leave(self, claim: Claim) -> ClaimKind:
        group = self._groups.pop(claim)
        group.remove(claim)
        if not group.members and group in group.kind.groups:
            group.kind.groups.remove(group)
        return group.kind
