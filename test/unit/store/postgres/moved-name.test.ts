import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pipeline, Readable } from "node:stream";
import { atEnd } from "../../../kit/at-end.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { enableTls } from "../../../kit/postgres/services.ts";
import { describeUnless, missingTools, WITH_HOSTS } from "../../../kit/root.ts";
import { until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";

const NAME = "writer.test";
const NEW_ADDRESS = "127.0.0.2";

/** The states in which a former primary stays at its address. */
const DEMOTIONS = {
  async "a replica"(server: PostgresServer): Promise<void> {
    await server.stop();
    writeFileSync(join(server.folder, "data/standby.signal"), "");
    await server.restart();
  },
  async "read-only"(server: PostgresServer): Promise<void> {
    await server.sql("ALTER SYSTEM SET default_transaction_read_only = on");
    await server.sql("SELECT pg_reload_conf()");
  },
};

/**
 * Starts a writer, demotes its server, and then moves the name to another server. `certified`: the name in that server's
 * certificate; null: no server has TLS. Returns a function that writes once.
 */
async function moveName(
  demotion: keyof typeof DEMOTIONS,
  sslmode: string,
  certified: string | null,
): Promise<() => Promise<string>> {
  const former = await PostgresServer.start();
  atEnd(() => former[Symbol.asyncDispose]());
  const [hosts, roots] = [join(former.folder, "hosts"), join(former.folder, "roots")];
  const certificates = certified === null ? [] : [await enableTls(former, NAME)];
  await (await openTables("moved", former)).close();
  const next = await PostgresServer.copy(former);
  atEnd(() => next[Symbol.asyncDispose]());
  if (certified !== null) certificates.push(await enableTls(next, certified));
  writeFileSync(roots, certificates.map((file) => readFileSync(file, "utf8")).join(""));
  const relay = createServer((client) => {
    pipeline(client, connect(next.port, "127.0.0.1"), client, () => client.destroy());
  }).listen(former.port, NEW_ADDRESS);
  atEnd(() => void relay.close());

  writeFileSync(hosts, `127.0.0.1 ${NAME}\n`);
  const root = sslmode === "verify-full" ? `&sslrootcert=${roots}` : "";
  const url = `postgres://postgres@${NAME}:${former.port}/postgres?sslmode=${sslmode}${root}`;
  const program = join(import.meta.dir, "../children/moved-name.ts");
  // Bun's cache outlasts the test, so no time has to be judged.
  const env = { ...process.env, BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS: "3600" };
  const command = [...WITH_HOSTS, hosts, process.execPath, program, url];
  const child = Bun.spawn(command, { stdin: "pipe", env });
  atEnd(() => child.kill("SIGKILL"));
  const lines = createInterface({ input: Readable.from(child.stdout) })[Symbol.asyncIterator]();
  const write = async (): Promise<string> => {
    await child.stdin.write("write\n");
    return String((await lines.next()).value);
  };
  await until("the first write", async () => (await write()) === "written");
  await DEMOTIONS[demotion](former);
  await until("a write fails", async () => (await write()).includes(demotion));
  writeFileSync(hosts, `127.0.0.3 ${NAME}\n${NEW_ADDRESS} ${NAME}\n`); // nothing listens at the first
  return write;
}

describeUnless(missingTools("unshare", "mount", "openssl"), "a DNS name that moves", () => {
  describeWithPostgres("away from a former primary", () => {
    test.each([
      ["a replica", "verify-full", NAME],
      ["read-only", "prefer", NAME],
      ["read-only", "prefer", null],
    ] as const)(
      "which is %s, with sslmode=%s and the certificate %p: writes follow the name",
      async (demotion, sslmode, certified) => {
        const write = await moveName(demotion, sslmode, certified);
        await until("a write succeeds", async () => (await write()) === "written");
      },
    );

    test("to a server with a certificate for another name: verify-full refuses it", async () => {
      const write = await moveName("read-only", "verify-full", "other.test");
      await until("TLS fails", async () => {
        const result = await write();
        expect(result).not.toBe("written");
        return result.includes("ERR_TLS_CERT_ALTNAME_INVALID");
      });
    });
  });
});
