// One table of the settings that guard a connection, each tried by psql and by a node.
import { $ } from "bun";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { freePort } from "../../../kit/ports.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { findPostgres, PostgresServer } from "../../../kit/postgres/server.ts";
import { enableTls } from "../../../kit/postgres/services.ts";
import type { Attempt, Outcome } from "../children/connect-with.ts";

const PSQL = join(findPostgres() ?? "", "psql");
const PLAIN_PORT = freePort();
const ENCRYPTION_REQUEST_BYTES = 8;

type Result = "tls" | "plain" | "refused";

/**
 * `settings`: parameters of the URL, and variables. Files are in the server's folder, which `@` stands for. `node`:
 * absent if a node does the same as psql, without a word. `sincePsql`: older versions lack the setting, or differ.
 */
type Row = readonly [
  settings: string,
  psql: Result,
  node?: { readonly refuses: string } | { readonly connects: Result } | undefined,
  sincePsql?: number,
];

const refuses = (cause: string) => ({ refuses: cause });
const CONNECTS = { connects: "tls" } as const;

// The server's certificate is for localhost, and is its own root.
const ROOT = "sslrootcert=@/root.crt";
const OTHER_ROOT = "sslrootcert=@/other.crt";
const OTHER_NAME = "host=127.0.0.1";
const NO_TLS = "port=PLAIN";
/** Linux leads this address to the machine itself, but a node does not count it as loopback. */
const REMOTE = "hostaddr=0.0.0.0";
const SOCKET = "host=@/data";
const UNKNOWN_AUTHORITY = refuses("give its authority as sslrootcert");
const WRONG_NAME = refuses("give sslmode=verify-ca");
const LACKS_TLS = refuses("give sslmode=disable");

const MODES: Row[] = [
  ["", "tls"],
  ["sslmode=disable", "plain"],
  ["sslmode=prefer", "tls"],
  ["sslmode=require", "tls"],
  ["ssl=true", "tls"],
  ["PGSSLMODE=disable", "plain"],
  ["PGSSLMODE=disable sslmode=require", "tls"],
  [NO_TLS, "plain"],
  [`${NO_TLS} sslmode=allow`, "plain"],
  [`${NO_TLS} sslmode=require`, "refused", LACKS_TLS],
  [`${NO_TLS} requiressl=1`, "refused", LACKS_TLS],
  [`${NO_TLS} PGSSLMODE=require`, "refused", LACKS_TLS],
  [`${NO_TLS} sslmode=verify-full ${ROOT}`, "refused", LACKS_TLS],
  [`${NO_TLS} sslmode=prefer ${ROOT}`, "plain", LACKS_TLS],
  [`${SOCKET} sslmode=verify-full ${OTHER_ROOT}`, "plain"],
  ["user=tls_only sslmode=allow", "tls"],
  ["user=tls_only sslmode=disable", "refused", refuses("pg_hba.conf")],
  ["user=plain_only sslmode=prefer", "plain", refuses("pg_hba.conf")],
];

const BEYOND_LOOPBACK: Row[] = [
  [REMOTE, "tls", UNKNOWN_AUTHORITY],
  [REMOTE, "tls", refuses("or sslmode=require")],
  [`${REMOTE} PGREQUIRESSL=1`, "tls", UNKNOWN_AUTHORITY],
  [`${REMOTE} ${NO_TLS}`, "plain", LACKS_TLS],
  [`${REMOTE} ${ROOT}`, "tls"],
  [`${REMOTE} HOME=@/with-root`, "tls"],
  [`${REMOTE} host=other.invalid ${ROOT}`, "tls", WRONG_NAME],
  [`${REMOTE} sslmode=require`, "tls"],
  [`${REMOTE} PGSSLMODE=require`, "tls"],
  [`${REMOTE} ${NO_TLS} sslmode=prefer`, "plain"],
  [`${REMOTE} ${NO_TLS} sslmode=disable`, "plain"],
  ["host=127.0.0.1,0.0.0.0", "tls", UNKNOWN_AUTHORITY],
];

const ROOTS: Row[] = [
  [`sslmode=verify-full ${ROOT}`, "tls"],
  [`sslmode=verify-ca ${ROOT}`, "tls"],
  [`sslmode=require ${ROOT}`, "tls"],
  [`sslmode=verify-full ${OTHER_ROOT}`, "refused", UNKNOWN_AUTHORITY],
  [`sslmode=verify-ca ${OTHER_ROOT}`, "refused", UNKNOWN_AUTHORITY],
  [`sslmode=require ${OTHER_ROOT}`, "refused", UNKNOWN_AUTHORITY],
  [`sslmode=prefer ${OTHER_ROOT}`, "plain", UNKNOWN_AUTHORITY],
  [`sslmode=disable ${OTHER_ROOT}`, "plain"],
  ["PGSSLMODE=verify-full PGSSLROOTCERT=@/root.crt", "tls"],
  ["PGSSLMODE=verify-full PGSSLROOTCERT=@/other.crt", "refused", UNKNOWN_AUTHORITY],
  [`PGSSLROOTCERT=@/other.crt sslmode=verify-full ${ROOT}`, "tls"],
  ["sslmode=verify-full", "refused", UNKNOWN_AUTHORITY],
  ["sslmode=verify-ca", "refused", refuses("the system's roots")],
  ["sslmode=verify-full HOME=@/with-root", "tls"],
  [`${OTHER_NAME} sslmode=verify-ca HOME=@/with-root`, "tls"],
  [`${OTHER_NAME} sslmode=require HOME=@/with-root`, "tls"],
  ["sslmode=require HOME=@/with-other-root", "refused", UNKNOWN_AUTHORITY],
  [`sslmode=require HOME=@/with-other-root ${ROOT}`, "tls"],
  [`${NO_TLS} HOME=@/with-other-root`, "plain"],
  [`${SOCKET} HOME=@/with-other-root`, "plain"],
  ["sslrootcert=system", "refused", UNKNOWN_AUTHORITY, 16],
  ["sslmode=verify-full sslrootcert=@/absent", "refused", refuses("absent cannot be read")],
  ["sslmode=require sslrootcert=@/absent", "tls", refuses("absent cannot be read")],
];

const NAMES: Row[] = [
  [`${OTHER_NAME} sslmode=verify-full ${ROOT}`, "refused", WRONG_NAME],
  [`${OTHER_NAME} sslmode=verify-ca ${ROOT}`, "tls"],
  [`${OTHER_NAME} sslmode=verify-ca ${OTHER_ROOT}`, "refused", UNKNOWN_AUTHORITY],
  [`hostaddr=127.0.0.1 sslmode=verify-full ${ROOT}`, "tls"],
  [`hostaddr=127.0.0.1 host=other.invalid sslmode=verify-full ${ROOT}`, "refused", WRONG_NAME],
  [`hostaddr=127.0.0.1 host=other.invalid sslmode=verify-ca ${ROOT}`, "tls"],
];

const LOGINS: Row[] = [
  ["user=scram password=secret channel_binding=require", "tls"],
  ["user=clear password=secret channel_binding=require", "refused", refuses("use a SCRAM login")],
  ["user=clear password=secret PGCHANNELBINDING=require", "refused", refuses("BINDING")],
  [`user=scram password=secret channel_binding=require ${NO_TLS}`, "refused", refuses("BINDING")],
  ["user=certified sslcert=@/client.crt sslkey=@/client.key", "tls"],
  ["user=certified PGSSLCERT=@/client.crt PGSSLKEY=@/client.key", "tls"],
  ["user=certified sslmode=require HOME=@/with-client", "tls", refuses("check sslcert and sslkey")],
];

const REVOKED = `sslmode=verify-full ${ROOT}`;
const UNSUPPORTED: Row[] = [
  [`${REVOKED} PGSSLCRL=@/root.crl`, "refused", refuses("PGSSLCRL")],
  [`${REVOKED} PGSSLCRLDIR=@/revoked`, "refused", refuses("PGSSLCRLDIR")],
  [`${REVOKED} HOME=@/with-list`, "refused", refuses("root.crl")],
  [`${REVOKED} sslcrl=@/root.crl`, "refused", refuses("sslcrl is not supported")],
  ["sslmode=require HOME=@/with-list", "tls"],
  ["sslmode=disable PGSSLCRL=@/root.crl", "plain"],
  ["sslmode=require PGSSLCRL=@/root.crl", "tls"],
  [`${REVOKED} PGSSLCRL=@/root.crl sslcrl=`, "tls"],
  [`${REVOKED} PGSSLCRLDIR=@/revoked sslcrldir=`, "tls"],
  [`${REVOKED} HOME=@/with-list sslcrl=`, "refused", CONNECTS],
  [`${NO_TLS} PGREQUIRESSL=1`, "refused", LACKS_TLS],
  [`${NO_TLS} PGREQUIRESSL=1 sslmode=prefer`, "plain"],
  [`${NO_TLS} PGREQUIRESSL=0`, "plain"],
  [`${NO_TLS} sslnegotiation=direct`, "refused", refuses("sslnegotiation")],
  [`${NO_TLS} PGSSLNEGOTIATION=direct`, "refused", refuses("sslnegotiation"), 17],
  [
    "sslmode=require PGSSLMINPROTOCOLVERSION=TLSv1.3",
    "refused",
    refuses("PGSSLMINPROTOCOLVERSION"),
  ],
  ["sslmode=require PGSSLMINPROTOCOLVERSION=TLSv1.2", "tls"],
  ["PGSSLMINPROTOCOLVERSION=TLSv1.3 ssl_min_protocol_version=TLSv1.2", "tls"],
  ["sslmode=require ssl_min_protocol_version=TLSv1.3", "refused", refuses("ssl_min_protocol")],
  ["PGSSLMAXPROTOCOLVERSION=TLSv1.2", "tls"],
  ["PGSSLSNI=0", "tls", refuses("PGSSLSNI")],
  ["sslmode=require PGSSLCERTMODE=require", "refused", refuses("PGSSLCERTMODE"), 16],
  [
    "user=clear password=secret PGREQUIREAUTH=scram-sha-256",
    "refused",
    refuses("PGREQUIREAUTH"),
    16,
  ],
  ["user=clear password=secret PGREQUIREAUTH=scram-sha-256 require_auth=", "tls", undefined, 16],
  ["user=clear password=secret require_auth=scram-sha-256", "refused", refuses("not supported")],
  [`${SOCKET} PGREQUIREPEER=stranger`, "refused", refuses("PGREQUIREPEER")],
  ["PGREQUIREPEER=stranger", "tls"],
  ["PGGSSENCMODE=require", "refused", refuses("PGGSSENCMODE")],
  ["PGGSSENCMODE=require gssencmode=disable", "tls"],
  ["PGGSSENCMODE=disable", "tls"],
  ["gssencmode=require", "refused", refuses("gssencmode is not supported")],
  ["PGTARGETSESSIONATTRS=standby", "refused", CONNECTS],
  ["PGTARGETSESSIONATTRS=read-write", "tls"],
  ["PGSERVICE=strict PGSERVICEFILE=@/services", "refused", refuses("PGSERVICE")],
  ["PGSERVICE=strict PGSERVICEFILE=@/services service=", "refused", CONNECTS],
];

/** The rows by the variables that a process reads at its start. */
const TABLE: Record<string, Row[]> = {
  "": [
    ...[MODES, BEYOND_LOOPBACK, ROOTS, NAMES, LOGINS, UNSUPPORTED].flat(),
    [`${OTHER_NAME} sslmode=require ${ROOT}`, "tls", WRONG_NAME], // like Cloud SQL
  ],
  "NODE_TLS_REJECT_UNAUTHORIZED=0": [
    ...[MODES, BEYOND_LOOPBACK, ROOTS, NAMES].flat(),
    [`${OTHER_NAME} sslmode=require ${ROOT}`, "tls"],
  ],
  // As if a public authority had signed the certificate.
  "NODE_EXTRA_CA_CERTS=@/root.crt SSL_CERT_FILE=@/root.crt": [
    ["sslrootcert=system", "tls", undefined, 16],
    [`${OTHER_NAME} sslrootcert=system`, "refused", WRONG_NAME, 16],
    [`${OTHER_NAME} sslmode=require sslrootcert=system`, "refused", WRONG_NAME, 16],
    [`${OTHER_NAME} sslmode=verify-full`, "refused", WRONG_NAME],
    [`${OTHER_NAME} sslmode=verify-ca`, "refused", refuses("the system's roots")],
    [
      `${OTHER_NAME} sslmode=verify-ca sslrootcert=system`,
      "refused",
      refuses("the system's roots"),
    ],
    ["sslmode=verify-full HOME=@/with-other-root", "refused", UNKNOWN_AUTHORITY],
    [`sslmode=verify-ca ${OTHER_ROOT}`, "refused", UNKNOWN_AUTHORITY],
  ],
};

const LOGIN_RULES = `local all all trust
host all postgres all trust
hostssl all tls_only all trust
hostnossl all plain_only all trust
host all scram all scram-sha-256
host all clear all password
hostssl all certified all cert
`;

/** Writes the files that the rows name, and gives the server TLS 1.2 and its users. */
async function prepare(server: PostgresServer): Promise<void> {
  const { folder } = server;
  await Bun.write(join(folder, "data/pg_hba.conf"), LOGIN_RULES);
  const users = ["tls_only", "plain_only", "scram", "clear", "certified"];
  await server.sql(
    users.map((user) => `CREATE USER ${user} SUPERUSER PASSWORD 'secret'`).join(";"),
  );
  await enableTls(server, "localhost");
  await Bun.write(
    join(folder, "services"),
    `[strict]\nsslmode=verify-full\nsslrootcert=${folder}/other.crt\n`,
  );
  await Bun.write(join(folder, "ca.conf"), "[ca]\ndefault_ca=own\n[own]\ndatabase=index\n");
  const script = `set -e
    new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$2 -keyout $1.key -out $1.crt; }
    ca() { openssl ca -config ca.conf -md sha256 -cert root.crt -keyfile data/server.key "$@"; }
    home() { install -D -m 600 $2 $1/.postgresql/$3; }
    cp data/server.crt root.crt; new other other; new client certified
    touch index; ca -revoke root.crt; ca -gencrl -crldays 1 -out root.crl
    install -D root.crl revoked/$(openssl crl -hash -noout -in root.crl).r0
    home with-list root.crl root.crl; home with-root root.crt root.crt; home with-other-root other.crt root.crt
    home with-client client.crt postgresql.crt; home with-client client.key postgresql.key`;
  await $`sh -c ${script}`.cwd(folder).quiet();
  await server.sql(`ALTER SYSTEM SET ssl_ca_file = '${folder}/client.crt'`);
  await server.sql("ALTER SYSTEM SET ssl_max_protocol_version = 'TLSv1.2'");
  await server.stop("SIGINT");
  await server.restart();
}

/** Passes connections to the server, but refuses TLS, as a server without a certificate or an attacker does. */
function listenWithoutTls(server: PostgresServer): Server {
  const relay = createServer((client) => {
    const upstream = connect(server.port, "127.0.0.1");
    for (const socket of [client, upstream]) socket.on("error", () => client.destroy());
    client.on("close", () => upstream.destroy());
    client.on("data", function refuseEncryption(data: Buffer) {
      if (data.length === ENCRYPTION_REQUEST_BYTES) return void client.write("N");
      client.off("data", refuseEncryption);
      upstream.write(data);
      client.pipe(upstream).pipe(client);
    });
  });
  return relay.listen(PLAIN_PORT, "127.0.0.1");
}

async function resultOfPsql({ url, variables }: Attempt): Promise<Result> {
  const text =
    "SELECT CASE WHEN ssl THEN 'tls' ELSE 'plain' END FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
  const { exitCode, stdout } = await $`${PSQL} -XwAtc ${text} ${url}`
    .env(variables)
    .nothrow()
    .quiet();
  return exitCode === 0 ? (stdout.toString().trim() as Result) : "refused";
}

async function outcomesOfNode(
  attempts: readonly Attempt[],
  env: Attempt["variables"],
): Promise<Outcome[]> {
  const child = join(import.meta.dir, "../children/connect-with.ts");
  return await $`${process.execPath} ${child} < ${Response.json(attempts)}`.env(env).json();
}

function expectedOutcome([, psql, node]: Row): object {
  if (node === undefined) return { result: psql, warnings: [] };
  const result = "refuses" in node ? expect.stringContaining(node.refuses) : node.connects;
  return { result, warnings: [] };
}

describeWithPostgres("connection settings beside psql", () => {
  let server: PostgresServer;
  let relay: Server;
  beforeAll(async () => {
    server = await PostgresServer.start();
    await prepare(server);
    relay = listenWithoutTls(server);
  });
  afterAll(async () => {
    relay.close();
    await server[Symbol.asyncDispose]();
  });

  function attemptOf(settings: string): Attempt {
    const words =
      settings.replaceAll("@", server.folder).replace("PLAIN", `${PLAIN_PORT}`).match(/\S+/g) ?? [];
    const { variables = [], parameters = [] } = Object.groupBy(words, (word) =>
      /^[A-Z]/.test(word) ? "variables" : "parameters",
    );
    return {
      url: `postgres://postgres@localhost:${server.port}/postgres?${parameters.join("&")}`,
      variables: {
        HOME: server.folder,
        ...Object.fromEntries(variables.map((word) => word.split("="))),
      },
    };
  }

  test.each(Object.entries(TABLE))(
    "a node connects as psql does, or refuses with the cause (variables: %p)",
    async (atStart, rows) => {
      const version = Number(/\d+/.exec(await $`${PSQL} --version`.text()));
      const attempts = rows.map(([settings]) => attemptOf(settings));
      const outcomes = await outcomesOfNode(attempts, attemptOf(atStart).variables);
      const [found, expected]: [object[], object[]] = [[], []];
      for (const [i, row] of rows.entries()) {
        const [settings, psql, , sincePsql = 0] = row;
        const isCompared = version >= sincePsql;
        const ofPsql = isCompared && (await resultOfPsql(attemptOf(`${atStart} ${settings}`)));
        found.push({ settings, psql: ofPsql, ...outcomes[i] });
        expected.push({ settings, psql: isCompared && psql, ...expectedOutcome(row) });
      }
      expect(found).toEqual(expected);
    },
  );
});
