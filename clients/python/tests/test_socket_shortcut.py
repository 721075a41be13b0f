"""How the shortcut reads an attachment's stream, from a server that sends given bytes."""

import asyncio

import pytest

from hedgerow._attach.socket_shortcut import SocketShortcut
from hedgerow._errors import HedgerowError
from hedgerow._gen.hedgerow.v1 import hedgerow_pb as pb
from hedgerow._transport.connection import Connection
from hedgerow._transport.envelopes import envelope_of

HEAD = b"HTTP/1.1 200 OK\r\nContent-Type: application/connect+proto\r\n"
CHUNKED = HEAD + b"Transfer-Encoding: chunked\r\n\r\n"
GAP = envelope_of(pb.WatchAttachmentResponse(gap=True).to_binary())


def chunks(*parts: bytes) -> bytes:
    """Omits the last line break, as a node does."""
    return b"\r\n".join(b"%x\r\n%b" % (len(part), part) for part in parts)


async def watch(response: bytes) -> list[object]:
    """Returns `gap` of each message, and the code of the error."""

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n" + envelope_of(b""))
        writer.write(response)
        writer.close()

    seen: list[object] = []
    async with await asyncio.start_server(respond, "127.0.0.1", 0) as server:
        address = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        shortcut = SocketShortcut(Connection(address, None, None, None, None, share_requests=False))
        try:
            async for message in shortcut.watch(pb.WatchAttachmentRequest(), 40, 40):
                seen.append(message.gap)
        except HedgerowError as error:
            seen.append(error.code)
    return seen


@pytest.mark.parametrize(
    ("response", "expected"),
    [
        pytest.param(CHUNKED + chunks(GAP), [True, "outcome_unknown"], id="a chunk needs no final line break"),
        pytest.param(CHUNKED + chunks(GAP[:3], GAP[3:] + GAP, b""), [True, True, "outcome_unknown"], id="split"),
        pytest.param(HEAD + b"\r\n" + GAP + GAP[:6], [True, "outcome_unknown"], id="not chunked, and cut off"),
        pytest.param(CHUNKED + b"nonsense\r\n", ["outcome_unknown"], id="a malformed chunk"),
        pytest.param(CHUNKED + chunks(envelope_of(b"\x0a\x7f")), ["outcome_unknown"], id="a malformed message"),
        pytest.param(b"HTTP/1.1 503 Service Unavailable\r\n\r\n", [], id="a refusal is left to the transport"),
        pytest.param(b"", [], id="a closed connection is left to the transport"),
    ],
)
def test_a_stream_yields_its_complete_messages_and_then_fails(response: bytes, expected: list[object]) -> None:
    assert asyncio.run(watch(response)) == expected
