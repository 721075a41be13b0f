"""Finds out whether the nodes read the inbox in which a service queues its calls."""

import shlex
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Protocol
from urllib.parse import quote

from .._gen.hedgerow.v1 import hedgerow_pb as pb
from .._transport.service import Service
from .queued_call import queue_function_name

if TYPE_CHECKING:
    from .._cluster import Cluster

_INBOX_ID = """
SELECT current_database(), ARRAY(
  SELECT encode(sha256(timestamptz_send(pg_postmaster_start_time()) || convert_to(quote_ident(current_database()) || '.'
    || substring(prosrc FROM '.*INSERT INTO (.+) [(]id, key, message[)]'), 'UTF8')), 'hex')
  FROM pg_proc JOIN pg_namespace AS home ON home.oid = pronamespace
  WHERE nspname = %s AND proname = ANY(%s::name[]) AND oidvectortypes(proargtypes) = 'text, text')
"""
"""Computes `StatusResponse.inbox_id` for each table that the functions fill. It needs no right."""


class Cursor(Protocol):
    """A cursor of psycopg or Django, whose rows are tuples."""

    def execute(self, sql: Any, values: Any, /) -> object: ...

    def fetchone(self) -> Sequence[Any] | None: ...


def find_inbox_problem(cluster: Cluster, cursor: Cursor, schema: str, prefixes: Sequence[str]) -> str | None:
    """Returns a problem with its fix if the nodes would not run the calls that this connection queues.

    A prefix without a function is no problem while another has one, since not all actors get queued calls.
    Raises the errors of both connections.
    """
    status = cluster._read(Service.status, pb.StatusRequest(ask_inbox=True), None)
    if not prefixes:
        return None
    cursor.execute(_INBOX_ID, [schema, [queue_function_name(prefix) for prefix in prefixes]])
    database, inbox_ids = cursor.fetchone() or ("", [])
    if set(inbox_ids) == {status.inbox_id}:
        return None
    store = f"postgres://USER@HOST/{quote(database, safe='')}?schema={quote(schema, safe='')}"
    fix = f"start the nodes with --store {store}"
    if status.inbox_id and not inbox_ids:
        problem = f"the database {database} has no function in the schema {schema} that queues calls for {prefixes[0]}"
        return f"{problem}: to queue calls, {fix} --inbox {shlex.quote(prefixes[0])}=ROLE"
    other = "another server, database or schema" if status.inbox_id else "another database, which is not PostgreSQL"
    return f"no call that this service queues in the database {database} will run, since the nodes use {other}: {fix}"
