"""Converts the messages of the client API into results."""

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from typing import cast

from protobuf.wkt import Timestamp

from ._errors import ErrorCode, HedgerowError
from ._gen.hedgerow.v1 import hedgerow_pb as pb
from ._types import Entry, Member, Reply, RunInfo, ScheduleInfo, Written

_EPOCH = datetime.fromtimestamp(0, UTC)


def time_of(timestamp: Timestamp | None) -> datetime:
    return _EPOCH + timedelta(0, timestamp.seconds, timestamp.nanos // 1000) if timestamp else _EPOCH


def time_of_ms(milliseconds: float) -> datetime:
    return _EPOCH + timedelta(milliseconds=milliseconds)


def _optional_time_of(timestamp: Timestamp | None) -> datetime | None:
    return None if timestamp is None else time_of(timestamp)


def written_of(response: pb.PutResponse | pb.TransactResponse | pb.DeleteResponse | pb.PurgeResponse) -> Written:
    if response.timestamp is None:
        raise HedgerowError("outcome_unknown", "the response has no timestamp, so no node sent it: check the address")
    return Written(response.id, response.version, time_of(response.timestamp))


def entry_of(entry: pb.Entry) -> Entry:
    ttl = None if entry.ttl is None else entry.ttl.to_timedelta()
    time = time_of(entry.timestamp)
    return Entry(entry.key, entry.value, entry.id, entry.version, time, entry.deleted, ttl, entry.ephemeral)


def members_of(members: Iterable[pb.MemberStatus]) -> list[Member]:
    return [Member(each.name, each.address, each.state) for each in members]


def reply_of(response: pb.BroadcastResponse) -> Reply:
    outcome = b"" if response.outcome is None else response.outcome.value
    if isinstance(outcome, str):
        return Reply(response.node, b"", outcome, cast(ErrorCode, response.error_code or "outcome_unknown"))
    return Reply(response.node, outcome, None)


def run_of(run: pb.RunStatus) -> RunInfo:
    began, ended = _optional_time_of(run.began), _optional_time_of(run.ended)
    outcome, error = run.outcome or None, run.error or None
    return RunInfo(time_of(run.time), run.attempt, run.node, began, ended, outcome, error, run.manual, run.superseded)


def schedule_of(status: pb.ScheduleStatus | None) -> ScheduleInfo:
    if status is None:
        raise HedgerowError("outcome_unknown", "the response has no schedule: check the address")
    due, success = _optional_time_of(status.next), _optional_time_of(status.last_success)
    runs, paused_at = [run_of(run) for run in status.runs], _optional_time_of(status.paused_at)
    return ScheduleInfo(status.name, status.cron, status.time_zone, due, success, runs, paused_at)
