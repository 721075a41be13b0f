"""A node on the project's database, for development and tests."""

import os
import re
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from urllib.parse import quote, urlencode

from django.db.backends.base.base import BaseDatabaseWrapper

# The settings of libpq that choose or guard a connection. The node refuses those that it cannot follow.
_PARAMETERS = (
    *("hostaddr", "options", "sslmode", "sslrootcert", "sslcert", "sslkey", "sslpassword", "channel_binding"),
    *("sslcrl", "sslcrldir", "sslcertmode", "sslsni", "ssl_min_protocol_version"),
    *("require_auth", "requirepeer", "gssencmode"),
)


@contextmanager
def store_flags(connection: BaseDatabaseWrapper, schema: str) -> Generator[list[str]]:
    """Yields the flags for a node on this PostgreSQL database. The URL is in a file, since all users can list flags."""
    connection.ensure_connection()
    info = connection.connection.info  # the driver has resolved service files, variables and defaults
    user, password, host, name = (quote(x or "", safe="") for x in (info.user, info.password, info.host, info.dbname))
    query = urlencode(_parameters_of(connection), quote_via=quote)
    with tempfile.NamedTemporaryFile("w", prefix="hedgerow-store-") as file:
        file.write(f"postgres://{user}:{password}@{host}:{info.port}/{name}?{query}")
        file.flush()
        yield ["--store", "postgres://?" + urlencode({"url_file": file.name, "schema": schema}, quote_via=quote)]


def _parameters_of(connection: BaseDatabaseWrapper) -> dict[str, str]:
    """The parameters with which a node checks the server and takes its role as the project's connection has done."""
    info = connection.connection.info
    resolved = info.get_parameters() if hasattr(info, "get_parameters") else info.dsn_parameters  # psycopg 3 or 2
    given = {"sslmode": "prefer", **connection.settings_dict["OPTIONS"], **resolved}
    parameters = {name: str(given[name]) for name in _PARAMETERS if given.get(name) is not None}
    if "hostaddr" not in connection.settings_dict["OPTIONS"]:
        parameters.pop("hostaddr", None)  # psycopg 3 adds the address that it has resolved
    if role := connection.settings_dict["OPTIONS"].get("assume_role"):
        escaped = re.sub(r"[\s\\]", r"\\\g<0>", role)
        parameters["options"] = f"{parameters.get('options', '')} -c role={escaped}".lstrip()
    # A root makes a node check the name in every mode. libpq checks less, and ignores a root that is missing.
    mode, root = parameters["sslmode"], parameters.get("sslrootcert", "")
    if mode == "require" and os.path.isfile(root):
        parameters["sslmode"] = "verify-ca"
    elif not mode.startswith("verify"):
        parameters["sslrootcert"] = ""
    return {**parameters, "service": ""}  # the driver has read the service file
