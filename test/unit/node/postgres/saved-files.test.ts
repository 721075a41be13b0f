// The files of a login, as editors and shells save them.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { parseAddress } from "../../../../src/store/postgres/connection/address.ts";
import { connectorOf, standaloneLane } from "../../../../src/store/postgres/open.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { startPasswordServer } from "../../../kit/postgres/password-server.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import type { PostgresServer } from "../../../kit/postgres/server.ts";
import { enableTls } from "../../../kit/postgres/services.ts";

const utf16 = (text: string) => Buffer.from(text, "utf16le");

const FORMS: Record<string, (text: string) => string | Buffer> = {
  plain: (text) => text,
  "UTF-8 with a mark": (text) => `\ufeff${text}\r\n`,
  "UTF-16": (text) => utf16(`\ufeff${text}\r\n`),
  "big-endian UTF-16": (text) => utf16(`\ufeff${text}\r`).swap16(),
  "between empty lines": (text) => `\r\n${text}\n\n`,
};

async function save(content: string | Buffer): Promise<string> {
  const path = join(await temporaryFolder(), "file");
  writeFileSync(path, content);
  return path;
}

/** Adds the user `certified`, who logs in by a certificate. Returns that certificate, and its encrypted key. */
async function requireCertificate(server: PostgresServer): Promise<string[]> {
  const files = ["client.crt", "client.key"].map((name) => join(server.folder, name));
  const kind = "-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=certified".split(" ");
  await $`openssl req ${kind} -passout pass:secret -out ${files[0]} -keyout ${files[1]}`.quiet();
  const rules = join(server.folder, "data/pg_hba.conf");
  writeFileSync(rules, `hostssl all certified all cert\n${readFileSync(rules, "utf8")}`);
  await server.sql("CREATE ROLE certified LOGIN");
  await server.sql(`ALTER SYSTEM SET ssl_ca_file = '${files[0]}'`);
  await server.stop("SIGINT");
  await server.restart();
  return files.map((file) => readFileSync(file, "utf8"));
}

test.each([
  ["password_file", Buffer.from("pä", "latin1")],
  ["password_file", utf16("secret")],
  ["url_file", Buffer.from("postgres://app:pä@localhost/shop", "latin1")],
  ["url_file", utf16("postgres://app:secret@localhost/shop")],
])("a %s in an encoding that it does not name is refused", async (parameter, content) => {
  const url = `postgres://localhost?${parameter}=${await save(content)}`;
  expect(() => parseAddress(url).password()).toThrow(/: save it as UTF-8$/);
});

describeWithPostgres("a password, a URL, certificates and a key in files", () => {
  test("each form of the files logs in", async () => {
    const server = await startPasswordServer();
    await server.sql("CREATE ROLE app LOGIN PASSWORD 'pä'");
    const root = readFileSync(await enableTls(server, "localhost"), "utf8");
    const [cert = "", key = ""] = await requireCertificate(server);
    const at = `localhost:${server.port}/postgres`;
    for (const [form, write] of Object.entries(FORMS)) {
      for (const url of [
        `postgres://app@${at}?password_file=${await save(write("pä"))}`,
        `postgres://?url_file=${await save(write(`postgres://app:pä@${at}`))}`,
        `postgres://postgres@${at}?sslmode=verify-full&sslrootcert=${await save(write(root))}`,
        `postgres://certified@${at}?sslcert=${await save(write(cert))}&sslkey=${await save(write(key))}&sslpassword=secret`,
      ]) {
        const options = { url, lockTable: "locktable", logTable: "", runtime: systemRuntime() };
        const lane = standaloneLane(connectorOf(options));
        const rows = await lane.read(form, {}, "SELECT 1").finally(() => lane.close());
        expect(rows).toHaveLength(1);
      }
    }
  });
});
