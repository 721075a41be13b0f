"""The service's other systems: a payment service at CHARGES_URL, and the tables of schema.sql at DATABASE_URL."""

import os
from http import HTTPStatus
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import psycopg

import hedgerow

# The revision keeps a late write of an earlier attempt from replacing a newer row.
SAVE_ROW = """
    INSERT INTO subscriptions VALUES (%s, %s, %s)
    ON CONFLICT (key) DO UPDATE SET status = excluded.status, revision = excluded.revision
    WHERE subscriptions.revision < excluded.revision"""


async def charge(idempotency_key: str) -> bool:
    """Charges one month. Returns False if the card is declined, and raises if the outcome is unknown."""
    request = Request(os.environ["CHARGES_URL"], headers={"Idempotency-Key": idempotency_key}, method="POST")
    try:
        await hedgerow.to_thread(lambda: urlopen(request, timeout=10).close())
    except HTTPError as error:
        if error.code == HTTPStatus.PAYMENT_REQUIRED:
            return False
        raise
    return True


async def connect() -> psycopg.AsyncConnection:
    return await psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"])  # a busy service needs a pool instead


async def save_invoice(customer: str, number: int, cents: int) -> None:
    async with await connect() as db:
        await db.execute("INSERT INTO invoices VALUES (%s, %s, %s) ON CONFLICT DO NOTHING", [customer, number, cents])


async def save_row(key: str, status: str, revision: int) -> None:
    async with await connect() as db:
        await db.execute(SAVE_ROW, [key, status, revision])


async def delete_row(key: str) -> None:
    async with await connect() as db:
        await db.execute("DELETE FROM subscriptions WHERE key = %s", [key])
