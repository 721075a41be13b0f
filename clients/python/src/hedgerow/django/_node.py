"""A node on the project's database, for development and tests."""

import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from urllib.parse import quote, urlencode

from django.db.backends.base.base import BaseDatabaseWrapper

_TLS_PARAMETERS = ("sslmode", "sslrootcert", "sslcert", "sslkey", "sslpassword")


@contextmanager
def store_flags(connection: BaseDatabaseWrapper, schema: str) -> Generator[list[str]]:
    """Yields the flags for a node on this PostgreSQL database. The URL is in a file, since all users can list flags."""
    connection.ensure_connection()
    info = connection.connection.info  # the driver has resolved service files, variables and defaults
    user, password, host, name = (quote(x or "", safe="") for x in (info.user, info.password, info.host, info.dbname))
    tls = {key: value for key, value in connection.settings_dict["OPTIONS"].items() if key in _TLS_PARAMETERS}
    with tempfile.NamedTemporaryFile("w", prefix="hedgerow-store-") as file:
        file.write(f"postgres://{user}:{password}@{host}:{info.port}/{name}?{urlencode(tls, quote_via=quote)}")
        file.flush()
        yield ["--store", "postgres://?" + urlencode({"url_file": file.name, "schema": schema}, quote_via=quote)]
