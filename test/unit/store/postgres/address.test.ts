import { afterEach, describe, expect, test } from "bun:test";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  addressProblem,
  parseAddress,
  shownAddress,
} from "../../../../src/store/postgres/connection/address.ts";
import { reportedAddress } from "../../../../src/store/postgres/connection/reported-address.ts";

const VARIABLES = ["PGHOST", "PGPORT", "PGUSER", "PGPASSWORD", "PGDATABASE", "PGSSLMODE"];
const before = VARIABLES.map((name) => [name, process.env[name]] as const);
afterEach(() => {
  for (const [name, value] of before) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
});

describe("a PostgreSQL URL", () => {
  test("names hosts, user, password, database and TLS", () => {
    const address = parseAddress(
      "postgres://me:p%40s%3As@a.example,b.example:5433,[::1]:5434/shop?sslmode=require",
    );
    expect(address).toMatchObject({
      hosts: [
        { host: "a.example", port: 5432 },
        { host: "b.example", port: 5433 },
        { host: "::1", port: 5434 },
      ],
      user: "me",
      database: "shop",
      tls: { sslmode: "require" },
    });
    expect(address.password()).toBe("p@s:s");
  });

  test("gets missing parts from the environment", () => {
    Object.assign(process.env, {
      PGHOST: "/run/postgresql",
      PGPORT: "5440",
      PGUSER: "them",
      PGPASSWORD: "secret",
      PGDATABASE: "theirs",
      PGSSLMODE: "disable",
    });
    const bare = parseAddress("postgres://");
    expect(bare).toMatchObject({
      hosts: [{ host: "/run/postgresql", port: 5440 }],
      user: "them",
      database: "theirs",
      tls: { sslmode: "disable" },
    });
    expect(bare.password()).toBe("secret");
    const own = parseAddress("postgresql://me:mine@h:1/ours?sslmode=prefer");
    expect(own).toMatchObject({ hosts: [{ host: "h", port: 1 }], user: "me", database: "ours" });
    expect(own.password()).toBe("mine");
  });

  test("may name a file, whose password is read for each connection", () => {
    const file = join(mkdtempSync(join(tmpdir(), "hedgerow-password-")), "password");
    writeFileSync(file, "first\n");
    const address = parseAddress(`postgres://me@h/db?password_file=${file}`);
    expect(address.password()).toBe("first");
    writeFileSync(file, "second\n");
    expect(address.password()).toBe("second");
  });

  test.each([
    ["Prisma", "pgbouncer=true&connection_limit=1&pool_timeout=10&socket_timeout=5"],
    ["Supabase", "supa=base-pooler.x&workaround=supabase-pooler.vercel"],
    ["libpq", "keepalives=1&keepalives_idle=30&tcp_user_timeout=900&gssencmode=disable"],
    ["pgx", "pool_max_conns=10&default_query_exec_mode=simple_protocol&statement_cache_capacity=0"],
    ["JDBC", "prepareThreshold=0&targetServerType=primary&tcpKeepAlive=true"],
  ])("with parameters of %s that change nothing, is the same address", (_, query) => {
    const { password: _password, ...plain } = parseAddress("postgres://me@h/db");
    expect(parseAddress(`postgres://me@h/db?${query}`)).toMatchObject(plain);
  });

  test.each<[string, object]>([
    ["ssl=true", { tls: { sslmode: "require" } }],
    ["sslmode=disable&ssl=true", { tls: { sslmode: "require" } }],
    ["sslrootcert=system", { tls: { sslmode: "verify-full", sslrootcert: "system" } }],
    ["connect_timeout=12", { connectTimeoutMs: 12_000 }],
    ["ApplicationName=shop", { startup: { application_name: "shop" } }],
    ["currentSchema=coord", { startup: { options: "-c search_path=coord" } }],
    ["options=endpoint%3Dep-1", { startup: { options: "endpoint=ep-1" } }],
    ["options=-c+search_path%3Dcoord", { startup: { options: "-c search_path=coord" } }],
    ["host=/cloudsql/p:r:i", { hosts: [{ host: "/cloudsql/p:r:i", port: 5432 }] }],
  ])("with %s, has that effect", (query, expected) => {
    expect(parseAddress(`postgres://me@h/db?${query}`)).toMatchObject(expected);
  });

  test.each([
    ["postgres:/h/db", "give postgres://"],
    ["postgres://me:a/b@h/db", "give postgres://"],
    ["postgres://me:50%@h/db", "write %25"],
    ["postgres://h:0/db", "a port must be"],
    ["postgres://h:x/db", "a port must be"],
    ["postgres://h/db?sslcrl=revoked.pem", "sslcrl is not supported"],
    ["postgres://h/db?passfile=.pgpass", "give password_file"],
    ["postgres://h/db?gssencmode=require", "this value of gssencmode is not supported"],
    ["postgres://h/db?sslaccept=strict", "give sslmode=verify-full"],
    ["postgres://h/db?hostaddr=db.example", "hostaddr must be an IP address"],
    ["postgres://a,b/db?port=1,2,3", "give one port, or one for each host"],
    ["postgres://h/db?connect_timeout=5s", "connect_timeout must be a whole number"],
    ["postgres://h/db?schema=a,b", "schema must be one name"],
    ["postgres://h/db&sslmode=require", "put ? before the first parameter"],
    ["postgres://h/db?sslmode=on", "sslmode must be one of"],
    ["postgres://h/db?target_session_attrs=standby", "nodes write, and use the primary alone"],
  ])("%s is refused", (url, problem) => {
    expect(addressProblem(url)).toContain(problem);
  });

  test("is shown without user, password and other parameters than the schema", () => {
    expect(shownAddress("postgres://me:pw@a:1,b/db?password=pw")).toBe("postgres://a:1,b/db");
    expect(shownAddress("postgres://me@a/db?host=/run&schema=coord")).toBe(
      "postgres://%2Frun/db?schema=coord",
    );
    for (const url of [
      "postgres://me:p/w@h/db",
      "postgres://me:pw@h/db#pw",
      "postgres:me:pw",
      "postgres://me:pw",
    ]) {
      expect(shownAddress(url)).not.toContain("w");
      expect(addressProblem(url)).not.toContain("w@");
    }
  });
});

test("the URL for doctor keeps the checks of the server, but no secret", () => {
  const url =
    "postgres://me:pw@a/db?schema=s&sslmode=verify-full&sslrootcert=/ca.pem&sslpassword=pw";
  expect(reportedAddress(url)).toBe(
    "postgres://a/db?schema=s&sslmode=verify-full&sslrootcert=%2Fca.pem",
  );
  expect(reportedAddress("postgres://me@a/db?ssl=true")).toBe("postgres://a/db?sslmode=require");
  expect(reportedAddress("postgres://me@a/db?sslmode=disable")).toBe(
    "postgres://a/db?sslmode=disable",
  );
});

test("a password after the port and a wrong separator is refused, so its part after an @ passes for no host", () => {
  expect(addressProblem("postgres://db:5432;password=a@b")).toContain("part of another value");
  expect(addressProblem("postgres://me:12;pwd=x@db/shop")).toContain("write its = as %3D");
  for (const password of ["12;pwd%3Dx", "5432%3Bpassword=a", "mypassword=1", "12;a"])
    expect(addressProblem(`postgres://me:${password}@db/shop`)).toBeNull();
});
