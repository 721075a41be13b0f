"""Relays a topic to browsers as server-sent events. Try `curl -N 127.0.0.1:3000/rooms/7`.

In a framework, keep only `events`, and return it as a streaming response with the same headers.
"""

import asyncio
import json
import logging
import re
from collections.abc import AsyncGenerator
from contextlib import aclosing, closing, suppress

import hedgerow

cluster = hedgerow.connect_async("http://127.0.0.1:9090")
RELOAD = "event: reload\ndata:\n\n"


async def events(topic: str) -> AsyncGenerator[str]:
    async with cluster.subscribe(topic) as messages:
        yield RELOAD
        while True:
            try:
                async with asyncio.timeout(15):  # loses no message
                    message = await anext(messages)
            except TimeoutError:
                yield ":\n\n"
            else:
                text = message.data.decode(errors="replace")
                yield RELOAD if message.gap else f"data: {json.dumps(text)}\n\n"


async def respond(request: bytes, writer: asyncio.StreamWriter) -> None:
    with closing(writer), suppress(ConnectionError):
        path = re.match(rb"GET /(rooms/\d+) ", request)  # check here that the user may read it
        if not path:
            return writer.write(b"HTTP/1.0 404 Not Found\r\n\r\n")
        writer.write(b"HTTP/1.0 200 OK\r\ncontent-type: text/event-stream\r\nx-accel-buffering: no\r\n\r\n")
        try:
            async with aclosing(events(path[1].decode())) as stream:
                async for event in stream:
                    writer.write(event.encode())
                    await writer.drain()
        except hedgerow.HedgerowError as error:
            logging.error(error)


async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    async with asyncio.TaskGroup() as tasks:
        with closing(writer), suppress(ConnectionError, EOFError):
            responding = tasks.create_task(respond(await reader.readuntil(b"\r\n\r\n"), writer))
            try:
                await reader.read(1)  # returns when the browser has left
            finally:
                responding.cancel()


async def main() -> None:
    server = await asyncio.start_server(relay, "127.0.0.1", 3000)
    await server.serve_forever()


asyncio.run(main())
