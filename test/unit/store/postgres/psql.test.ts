import { expect, test } from "bun:test";
import { join } from "node:path";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { connectorOf, standaloneLane } from "../../../../src/store/postgres/open.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { findPostgres, PostgresServer } from "../../../kit/postgres/server.ts";

const SESSION = `SELECT concat_ws(' | ', current_user, current_database(), inet_server_addr(), current_setting('port'),
  nullif(nullif(current_setting('application_name'), 'psql'), 'hedgerow'), current_setting('search_path')) AS session`;
const REFUSED = "refused";

async function sessionOfPsql(url: string): Promise<string> {
  const psql = Bun.spawn([join(findPostgres() ?? "", "psql"), "-XwAtc", SESSION, url], {
    env: {},
    stderr: "ignore",
  });
  const session = await new Response(psql.stdout).text();
  return (await psql.exited) === 0 ? session.trim() : REFUSED;
}

async function sessionOfNode(url: string): Promise<string> {
  try {
    const options = { url, lockTable: "locktable", logTable: "", runtime: systemRuntime() };
    const lane = standaloneLane(connectorOf(options));
    const [row] = await lane
      .read("session", { timeoutMs: 10_000 }, SESSION)
      .finally(() => lane.close());
    return String(row?.session);
  } catch {
    return REFUSED;
  }
}

describeWithPostgres("a URL beside psql", () => {
  test("each URL gives a node the session that it gives psql, or both refuse it", async () => {
    await using server = await PostgresServer.start({
      listen_addresses: "'127.0.0.1,127.0.0.2,::1'",
    });
    await server.sql(`CREATE ROLE "a+b" LOGIN PASSWORD 'p+w?x#y:z'`);
    for (const name of ["shop", "a+b", "a b/c"]) await server.sql(`CREATE DATABASE "${name}"`);
    const rules =
      "local all all trust\nhost all postgres all trust\nhost all all all scram-sha-256\n";
    await Bun.write(join(server.folder, "data/pg_hba.conf"), rules);
    await server.stop("SIGINT");
    await server.restart();
    const { host, port } = server;
    const socket = join(server.folder, "data");
    const at = `postgres://postgres@${host}`;
    const hasIpv6 = (await sessionOfPsql(`postgres://postgres@[::1]:${port}`)) !== REFUSED;
    const accepted = [
      at,
      `${at}/`,
      `${at}/shop?`,
      `postgresql://postgres@${host}/shop`,
      `${at}/a+b`,
      `${at}/a%20b%2Fc`,
      `${at}/a%20b/c`,
      `${at}/shop?dbname=a+b`,
      `${at}?dbname=postgres&dbname=shop`,
      `${at}/shop?host=${socket}`,
      `${at}/shop?host=127.0.0.2`,
      `${at}/shop?hostaddr=127.0.0.2`,
      `postgres://postgres@127.0.0.1:1/shop?port=${port}`,
      `postgres://postgres@:${port}/shop?host=127.0.0.2`,
      `postgres://postgres@${encodeURIComponent(socket)}:${port}/shop`,
      `postgres:///shop?host=${socket}&port=${port}&user=postgres`,
      `postgres://?hostaddr=127.0.0.2&port=${port}&user=postgres`,
      `postgres://postgres@127.0.0.1:1,127.0.0.2:${port}/shop?target_session_attrs=read-write`,
      `postgres://postgres@/shop?host=127.0.0.1,127.0.0.2&port=1,${port}`,
      `postgres://nobody:wrong@${host}/shop?user=a+b&password=p+w%3Fx%23y:z`,
      `postgres://a+b:p+w?x#y:z@${host}/shop`,
      `postgres://a%2Bb:@${host}/shop?password=p+w?x#y:z`,
      `${at}/shop?application_name=a+b%20c@d`,
      `${at}/shop?fallback_application_name=x&application_name=y`,
      `${at}/shop?options=-c%20search_path%3Dcoord`,
      `${at}/shop?options=--search-path%3Da,b&`,
      `${at}/shop?connect_timeout=10&keepalives=1&keepalives_idle=30&gssencmode=disable`,
      `${at}/shop?ssl=true&sslmode=disable&sslrootcert=/nowhere`,
      `${at}/shop?host=${socket}&sslmode=require`,
      ...(hasIpv6 ? [`postgres://postgres@[::1]:${port}/shop`, `${at}/shop?host=::1`] : []),
    ];
    const refused = [
      `${at}/shop?ssl=true`,
      `${at}/shop?sslmode=`,
      `${at}/shop?sslmode`,
      `${at}/shop?port=${port},${port}`,
      `${at}/shop?hostaddr=localhost`,
      `${at}/shop?hostaddr=127.0.0.1,127.0.0.2`,
      `${at}/shop?connect_timeout=soon`,
      `${at}/shop?user=a+b`,
      `${at}/shop?application_name=%zz`,
      `${at}/shop%00`,
      `${at}/shop?no_such=1`,
      `postgres://postgres@[::1:${port}/shop`,
    ];
    const differences: string[] = [];
    for (const url of [...accepted, ...refused]) {
      const [ofPsql, ofNode] = await Promise.all([sessionOfPsql(url), sessionOfNode(url)]);
      expect(ofPsql === REFUSED, url).toBe(refused.includes(url));
      if (ofNode !== ofPsql) differences.push(`${url}: ${ofNode}, but psql: ${ofPsql}`);
    }
    expect(differences).toEqual([]);
  });
});
