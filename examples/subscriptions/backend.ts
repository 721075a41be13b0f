// The service's other systems, as in backend.py. Tests replace these functions.
import { sql } from "bun";

const PAYMENT_REQUIRED = 402;
const { CHARGES_URL = "" } = process.env;

export const backend = {
  /** Charges one month. Returns false if the card is declined, and throws if the outcome is unknown. */
  async charge(idempotencyKey: string, signal: AbortSignal): Promise<boolean> {
    const headers = { "Idempotency-Key": idempotencyKey };
    const { ok, status } = await fetch(CHARGES_URL, { method: "POST", headers, signal });
    if (ok || status === PAYMENT_REQUIRED) return ok;
    throw new Error(`the charge failed with ${status}`);
  },

  async saveInvoice(customer: string, number: number, cents: number): Promise<void> {
    await sql`INSERT INTO invoices VALUES (${customer}, ${number}, ${cents}) ON CONFLICT DO NOTHING`;
  },

  /** The revision keeps a late write of an earlier attempt from replacing a newer row. */
  async saveRow(key: string, status: string, revision: number): Promise<void> {
    await sql`
      INSERT INTO subscriptions VALUES (${key}, ${status}, ${revision})
      ON CONFLICT (key) DO UPDATE SET status = excluded.status, revision = excluded.revision
      WHERE subscriptions.revision < excluded.revision`;
  },

  async deleteRow(key: string): Promise<void> {
    await sql`DELETE FROM subscriptions WHERE key = ${key}`;
  },
};
