// Signs a customer up. Needs nodes with `--inbox subscriptions/=ROLE`.
import { sql } from "bun";
import { queuedCall } from "hedgerow-client";
import { Subscription } from "./subscription";

export async function signUp(id: string, email: string): Promise<void> {
  const [key, message] = queuedCall(Subscription, id).start();
  await sql.begin(async (tx) => {
    const inserted =
      await tx`INSERT INTO customers VALUES (${id}, ${email}) ON CONFLICT DO NOTHING`;
    // A retried request must not queue a second call.
    if (inserted.count === 1) await tx`SELECT hedgerow.queue_subscriptions(${key}, ${message})`;
  });
}
