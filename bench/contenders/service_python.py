"""The service of `bench attach` in Python: `service_python.py threads|asyncio ...`. services.ts has the arguments."""

import asyncio
import os
import sys
import threading
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import hedgerow

# Both servers keep connections alive. Each runs one worker process, since the state of a key is in its memory.
SERVERS = {
    "threads": "gunicorn service_python:wsgi --threads 64 --log-level error --bind 127.0.0.1:{port}",
    "asyncio": "uvicorn service_python:asgi --http httptools --loop asyncio --lifespan off "
    "--log-level error --port {port}",
}


def wsgi(environ: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    data = environ["wsgi.input"].read()
    start_response("200 OK", [("content-length", str(len(data)))])
    return [data]


async def asgi(_: object, receive: Callable[[], Awaitable[Any]], send: Callable[[Any], Awaitable[None]]) -> None:
    data, has_more = b"", True
    while has_more:
        part = await receive()
        data, has_more = data + part["body"], part["more_body"]
    await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"%d" % len(data))]})
    await send({"type": "http.response.body", "body": data})


def serve_attached(url: str, tasks: int) -> None:
    started = threading.Semaphore(0)

    def task(owned: hedgerow.Owned[threading.Event]) -> None:
        started.release()
        owned.lost.wait()

    with hedgerow.attach(url, on_key=lambda data, _: data) as node:
        for number in range(tasks):
            node.while_owner(f"tenant-{number}", task)
        for _ in range(tasks):
            started.acquire()
        print("ready", flush=True)
        node.wait_closed()


async def serve_attached_async(url: str, tasks: int) -> None:
    started = asyncio.Semaphore(0)

    async def echo(data: bytes, _: object) -> bytes:
        return data

    async def task(owned: hedgerow.Owned[asyncio.Event]) -> None:
        started.release()
        await owned.lost.wait()

    async with hedgerow.attach_async(url, on_key=echo) as node:
        for number in range(tasks):
            await node.while_owner(f"tenant-{number}", task)
        for _ in range(tasks):
            await started.acquire()
        print("ready", flush=True)
        await node.wait_closed()


def main(style: str, mode: str, target: str, tasks: str = "0") -> None:
    if mode == "http":
        os.chdir(Path(__file__).parent)
        os.execv(sys.executable, [sys.executable, "-B", "-m", *SERVERS[style].format(port=target).split()])
    elif style == "threads":
        serve_attached(target, int(tasks))
    else:
        asyncio.run(serve_attached_async(target, int(tasks)))


if __name__ == "__main__":
    main(*sys.argv[1:])
