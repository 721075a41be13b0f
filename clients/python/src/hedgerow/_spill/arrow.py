"""A spill store's batches for pyarrow, which only this module imports."""

from collections.abc import Iterator

from .types import SpillBatch

try:
    import pyarrow
except ModuleNotFoundError as error:
    if error.name != "pyarrow":
        raise
    raise ModuleNotFoundError('arrow_batches needs pyarrow: pip install "hedgerow[arrow]"', name="pyarrow") from None

_SCHEMA = pyarrow.schema([pyarrow.field("record", pyarrow.binary(), nullable=False)])


def arrow_batch(batch: SpillBatch) -> Iterator[pyarrow.RecordBatch]:
    """The result shares the memory of the batch."""
    buffers = [None, pyarrow.py_buffer(batch.offsets), pyarrow.py_buffer(batch.values)]
    column = pyarrow.Array.from_buffers(pyarrow.binary(), len(batch), buffers)
    return iter([pyarrow.RecordBatch.from_arrays([column], schema=_SCHEMA)])
