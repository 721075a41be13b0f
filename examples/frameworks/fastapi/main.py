# main.py: a FastAPI service with a singleton task and a nightly job. Run `uvicorn main:app`.
import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from fastapi import FastAPI, Request

import hedgerow


async def send_mail(held: hedgerow.Held[asyncio.Event]) -> None:
    while True:  # canceled at a loss of the lock, and at the close
        print("sending mail")
        await asyncio.sleep(1)


async def report(run: hedgerow.Run[asyncio.Event]) -> None:
    print("report of", run.time)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncGenerator[dict[str, hedgerow.AsyncCluster]]:
    async with hedgerow.connect_async("http://127.0.0.1:9090") as cluster:
        await cluster.while_locked("mailer", send_mail)
        await cluster.schedule("report", "30 2 * * *", report)
        yield {"cluster": cluster}


app = FastAPI(lifespan=lifespan)


@app.get("/greeting")
async def greeting(request: Request) -> str:
    cluster: hedgerow.AsyncCluster = request.state.cluster
    entry = await cluster.get("greeting")
    return entry.value if entry else ""
