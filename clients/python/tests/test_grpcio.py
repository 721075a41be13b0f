"""The manual's recipe for grpcio."""

import re
import subprocess
import sys
from pathlib import Path

from nodes import ROOT, Node, free_port

PROGRAM = """
import sys
import grpc, hedgerow, hedgerow_pb2, hedgerow_pb2_grpc

with hedgerow.connect(sys.argv[1], timeout=600) as cluster, grpc.insecure_channel(sys.argv[2]) as channel:
    cluster.put("greeting", "hello")
    stub = hedgerow_pb2_grpc.HedgerowServiceStub(channel)
    print(stub.Get(hedgerow_pb2.GetRequest(key="greeting"), timeout=600).entries[0].value)
"""


def test_code_from_the_recipe_works_beside_the_client(tmp_path: Path) -> None:
    [recipe] = re.findall(r"`python (-m grpc_tools[^`]+)`", (ROOT / "docs/reference/protocol.md").read_text())
    (tmp_path / "proto").symlink_to(ROOT / "proto")
    subprocess.run([sys.executable, *recipe.split()], cwd=tmp_path, check=True)
    address = f"127.0.0.1:{free_port()}"
    with Node(tmp_path, "--grpc-addr", address) as node:
        command = [sys.executable, "-c", PROGRAM, node.url, address]
        assert subprocess.check_output(command, cwd=tmp_path, text=True) == "hello\n"
