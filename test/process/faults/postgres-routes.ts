// The ways by which nodes reach PostgreSQL in the fault tests. Imports nothing of src.
import { describe } from "bun:test";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { LONG } from "../../kit/long.ts";
import { hasPgBouncer, PgBouncer } from "../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import type { PostgresServer } from "../../kit/postgres/server.ts";
import { postgresSettings, type StoreSettings } from "../stores.ts";
import { describeUnless } from "../../kit/root.ts";

/** The address of a primary and its replicas, as the nodes know it. */
export interface Endpoint extends AsyncDisposable {
  readonly settings: StoreSettings;
  /** Called after a promotion. */
  onPromoted(server: PostgresServer): void;
}

export interface Route {
  readonly name: string;
  /** `address`: one that the primary listens at. */
  open(address: string, primary: PostgresServer, replica?: PostgresServer): Promise<Endpoint>;
}

/** The URL names all servers. */
const DIRECT: Route = {
  name: "direct",
  async open(address, primary, replica) {
    const rule = `host all postgres ${address}/24 trust\n`;
    appendFileSync(join(primary.folder, "data/pg_hba.conf"), rule);
    await primary.sql("SELECT pg_reload_conf()");
    const hosts = [`${address}:${primary.port}`, ...(replica === undefined ? [] : [replica.host])];
    return {
      settings: postgresSettings(hosts.join(",")),
      onPromoted() {},
      async [Symbol.asyncDispose]() {},
    };
  },
};

/** The URL names PgBouncer, which changes the server behind open connections. */
const POOLED: Route = {
  name: "through PgBouncer",
  async open(address, primary) {
    // PgBouncer's default pool. By default it would refuse all clients for 15 s after a restart of the server.
    const settings = { default_pool_size: "20", server_login_retry: "0.2" };
    const pooler = await PgBouncer.start(primary, { address, settings });
    return {
      settings: postgresSettings(pooler.host),
      onPromoted: (server) => pooler.switchTo(server),
      [Symbol.asyncDispose]: () => pooler[Symbol.asyncDispose](),
    };
  },
};

/** Runs the tests with direct connections. The extended suite also has PgBouncer in transaction mode. */
export function describeOnRoutes(what: string, tests: (route: Route) => void): void {
  describeWithPostgres(`PostgreSQL, ${what}`, () => {
    describe(DIRECT.name, () => tests(DIRECT));
    if (LONG)
      describeUnless(hasPgBouncer ? null : "there is no pgbouncer", POOLED.name, () =>
        tests(POOLED),
      );
  });
}
