"""Signs a customer up. Needs nodes with `--inbox subscriptions/=ROLE`."""

import backend
from subscription import Subscription

import hedgerow


async def sign_up(id: str, email: str) -> None:
    call = hedgerow.queued_call(Subscription, id, Subscription.start)
    async with await backend.connect() as db, db.transaction():
        inserted = await db.execute("INSERT INTO customers VALUES (%s, %s) ON CONFLICT DO NOTHING", [id, email])
        if inserted.rowcount == 1:  # a retried request must not queue a second call
            await db.execute("SELECT hedgerow.queue_subscriptions(%s, %s)", call)
