"""The service's other systems: a payment service at CHARGES_URL, and the table of schema.sql at DATABASE_URL."""

import os
from urllib.request import Request, urlopen

import psycopg

import hedgerow

# The revision keeps a late write of a former owner from replacing a newer row.
SAVE_ROW = """
    INSERT INTO subscriptions VALUES (%s, %s, %s)
    ON CONFLICT (key) DO UPDATE SET status = excluded.status, revision = excluded.revision
    WHERE subscriptions.revision < excluded.revision"""


async def charge(idempotency_key: str) -> None:
    """Charges one month. Raises if the card is declined."""
    request = Request(os.environ["CHARGES_URL"], headers={"Idempotency-Key": idempotency_key}, method="POST")
    await hedgerow.to_thread(lambda: urlopen(request, timeout=10).close())


async def save_row(key: str, status: str, revision: int) -> None:
    async with await psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"]) as db:  # or from your pool
        await db.execute(SAVE_ROW, [key, status, revision])
