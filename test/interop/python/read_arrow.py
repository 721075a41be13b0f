"""Reads each named Arrow file in both ways that the format has, and prints the SHA-256 of its records."""

import hashlib
import sys

import pyarrow.ipc

MAGIC_BYTES = 8  # with its padding


def digest(table):
    hashed = hashlib.sha256()
    for record in table.column("record"):
        hashed.update(record.as_py())
    return hashed.hexdigest()


for path in sys.argv[1:]:
    with open(path, "rb") as file:
        data = file.read()
    as_file = pyarrow.ipc.open_file(data).read_all()
    as_stream = pyarrow.ipc.open_stream(data[MAGIC_BYTES:]).read_all()
    print(digest(as_file), digest(as_stream))
