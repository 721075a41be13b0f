"""The package as a user installs it, with the program of the README."""

import re
import shutil
import signal
import subprocess
import sys
import sysconfig
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest
from nodes import BINARY, ROOT, connect, free_port, program

import hedgerow

PROGRAM = (ROOT / "clients/python/README.md").read_text().split("```python\n")[1].split("```")[0]


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def test_the_version_is_that_of_the_wheel() -> None:
    project = tomllib.loads((ROOT / "clients/python/pyproject.toml").read_text())["project"]
    assert hedgerow.__version__ == project["version"]


@pytest.fixture
def dev(tmp_path: Path) -> Iterator[str]:
    """The URL of a node of `hedgerow dev`."""
    http_port, peer_port = free_port(), free_port()
    flags = ["--nodes", "1", "--lease", "60s", "--http-port", str(http_port), "--peer-port", str(peer_port)]
    url, env = f"http://127.0.0.1:{http_port}", {"TMPDIR": str(tmp_path)}
    with subprocess.Popen([BINARY, "dev", *flags], stdin=subprocess.DEVNULL, cwd=tmp_path, env=env) as process:
        try:
            with connect(url) as cluster:
                cluster.put("ready", "yes")
            yield url
        finally:
            process.terminate()


@pytest.mark.timeout(600)  # pip needs much CPU
@pytest.mark.parametrize("source", ["wheel", "git"])
def test_installed_outside_the_checkout_the_program_runs_against_dev(source: str, tmp_path: Path, dev: str) -> None:
    repository, python = tmp_path / "repository", tmp_path / "venv/bin/python"
    pip = (sys.executable, "-m", "pip", "-q", "--disable-pip-version-check")
    shutil.copytree(ROOT / "clients/python", repository / "clients/python", ignore=shutil.ignore_patterns(".*"))
    if source == "wheel":
        run(*pip, "wheel", "--no-deps", "-w", tmp_path, repository / "clients/python")
        package = str(next(tmp_path.glob("*.whl")))
    else:
        for command in ("init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -qm test"):
            run("git", "-C", repository, *command.split())
        package = f"git+file://{repository}#subdirectory=clients/python"
    run(sys.executable, "-m", "venv", "--without-pip", tmp_path / "venv")
    installed = next(tmp_path.glob("venv/lib/*/site-packages"))
    run(*pip, "--python", python, "install", "--no-compile", *(["--no-deps"] if source == "git" else []), package)
    assert (installed / "hedgerow/py.typed").exists()
    if source == "git":  # the wheel has the same dependencies, and a second download takes long
        (installed / "dependencies.pth").write_text(sysconfig.get_path("purelib"))

    outlast_stalls = "import hedgerow._close_on_signal as times; times._EXIT_TIMEOUT = times._OWN_EXIT_TIMEOUT = 600\n"
    with (
        program(python, outlast_stalls + re.sub(r"http://127.0.0.1:\d+", dev, PROGRAM)) as child,
        connect(dev) as cluster,
    ):
        assert child.readline() == "orders are open\n"
        assert child.readline() == "this process sends the mail\n"
        cluster.run_schedule("report")
        assert child.readline().startswith("report of ")
        child.signal(signal.SIGINT)
        code, output = child.end()
        assert (code, "Traceback" in output) == (0, False)
        with cluster.lock("mailer", timeout=0):
            pass
