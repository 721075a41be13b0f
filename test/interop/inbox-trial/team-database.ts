import { SQL } from "bun";
import { PREFIX } from "../ledger-trial/drivers.ts";
import type { QueuedCall } from "../../kit/histories/inbox-checks.ts";

export const INBOX_FUNCTION = "call_ledger";
export const TEAM_ROLE = "team";

/** The team's role has its own table, and only the two grants on the nodes' schema. */
export const TEAM_SETUP = `
  CREATE ROLE ${TEAM_ROLE} LOGIN;
  CREATE TABLE public.orders (label text PRIMARY KEY, call_id text);
  ALTER TABLE public.orders OWNER TO ${TEAM_ROLE};
  GRANT USAGE ON SCHEMA hedgerow TO ${TEAM_ROLE};
  GRANT EXECUTE ON FUNCTION hedgerow.${INBOX_FUNCTION} TO ${TEAM_ROLE}`;

const INSERT_ORDERS = `
  INSERT INTO orders SELECT label, hedgerow.${INBOX_FUNCTION}(key, message)
  FROM json_to_recordset($1::text::json) AS (label text, key text, message text)`;

export interface Order {
  /** The actor's key without its prefix. */
  readonly ledger: string;
  /** Default: `write`. */
  readonly verb?: QueuedCall["verb"];
  /** The time that the handler of service.mjs takes. Default: 0. */
  readonly delayMs?: number;
}

export interface TeamTransaction extends Disposable {
  /** Inserts a row of the team's table for each order, and queues its call. */
  queue(orders: readonly Order[]): Promise<QueuedCall[]>;
  /** Runs a statement without parameters, such as `ROLLBACK`. */
  run(statement: string): Promise<void>;
  commit(): Promise<void>;
}

/** The database as a team's service uses it. It records each call for the checks. */
export class TeamDatabase implements AsyncDisposable {
  readonly calls: QueuedCall[] = [];
  readonly #pool: SQL;
  #time = 0;

  constructor(host: string) {
    const url = `postgres://${TEAM_ROLE}@${host}/postgres`;
    this.#pool = new SQL(url, { max: 8, prepare: false, tls: false });
  }

  /** Disposing returns the connection to the pool, so end the transaction first. */
  async begin(): Promise<TeamTransaction> {
    using stack = new DisposableStack();
    const session = stack.use(await this.#pool.reserve());
    await session.unsafe("BEGIN");
    stack.move();
    const transaction = { committedAt: Infinity };
    return {
      queue: async (orders) => {
        const calls = orders.map((order) => this.#record(order, transaction));
        const rows = calls.map(({ label, key, verb }, i) => {
          const args = [label, verb, "renew", orders[i]?.delayMs ?? 0];
          return { label, key, message: JSON.stringify({ method: "enter", args }) };
        });
        await session.unsafe(INSERT_ORDERS, [JSON.stringify(rows)]);
        return calls;
      },
      run: async (statement) => void (await session.unsafe(statement)),
      commit: async () => {
        await session.unsafe("COMMIT");
        transaction.committedAt = ++this.#time;
      },
      [Symbol.dispose]: () => session.release(),
    };
  }

  /** Queues the calls in one transaction. */
  async commit(orders: readonly Order[]): Promise<QueuedCall[]> {
    using transaction = await this.begin();
    const calls = await transaction.queue(orders);
    await transaction.commit();
    return calls;
  }

  /** The labels of all committed calls. */
  async readLabels(): Promise<Set<string>> {
    return new Set((await this.#pool.unsafe("SELECT label FROM orders").values()).flat());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool.close({ timeout: 0 });
  }

  #record({ ledger, verb = "write" }: Order, transaction: QueuedCall["transaction"]): QueuedCall {
    const label = `c${this.calls.length}`;
    const call = { key: PREFIX + ledger, label, verb, calledAt: ++this.#time, transaction };
    this.calls.push(call);
    return call;
  }
}
