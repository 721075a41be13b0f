from pathlib import Path

import pytest

from hedgerow.testing import start_node

URL = "postgres://app:hunter2@localhost/shop"


@pytest.mark.parametrize("flags", [["--store", URL], [f"--store={URL}"]])
def test_a_store_with_a_password_is_passed_by_the_environment(
    flags: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    command = tmp_path / "hedgerow"
    command.write_text('#!/bin/sh\necho "$@, $HEDGEROW_STORE" >&2\n')
    command.chmod(0o755)
    monkeypatch.setenv("HEDGEROW_BINARY", str(command))
    with pytest.raises(RuntimeError) as raised, start_node(flags=[*flags, "--lease", "9s"]):
        pass
    assert str(raised.value).endswith(f": test-node --store-from-env --lease 9s, {URL}")
