import { join } from "node:path";
import { atEnd } from "../../kit/at-end.ts";
import { findPostgres, PostgresServer } from "../../kit/postgres/server.ts";

interface ManagedPostgres {
  /** Runs SQL in `my_database` as its owner. */
  readonly admin: (statements: string) => Promise<void>;
  /** Replacements for the parts of the manual's URLs. The server has no TLS, and takes any password. */
  readonly examples: Readonly<Record<string, string>>;
  readonly host: string;
  readonly server: PostgresServer;
  /** Variables with which a shell finds PostgreSQL's programs, and connects as the administrator. */
  readonly env: Readonly<Record<string, string>>;
}

/** Starts a server whose administrator is no superuser, as at a hosted service. The server ends with the test. */
export async function managedPostgres(): Promise<ManagedPostgres> {
  const server = await PostgresServer.start();
  atEnd(() => server[Symbol.asyncDispose]());
  await server.sql("CREATE ROLE admin LOGIN CREATEROLE CREATEDB");
  await server.sql("CREATE DATABASE my_database OWNER admin");
  const { host } = server;
  const psql = join(findPostgres() ?? "", "psql");
  return {
    admin: async (statements) => {
      await Bun.$`${psql} postgres://admin@${host}/my_database -qc ${statements}`.quiet();
    },
    examples: {
      "db.example:5432": host,
      "db.example": host,
      "sslmode=verify-full": "sslmode=disable",
      OWNER: "admin",
    },
    host,
    server,
    env: {
      PATH: `${findPostgres()}:${process.env.PATH}`,
      PGHOST: "127.0.0.1",
      PGPORT: `${server.port}`,
      PGUSER: "admin",
    },
  };
}
