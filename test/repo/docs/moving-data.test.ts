// Runs the commands of the guide to moving data, with a real etcd, Consul and PostgreSQL.
import { expect, test } from "bun:test";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { until } from "../../kit/wait.ts";
import { ODD_VALUES, startTransferCluster } from "../../unit/cli/transfer/transfer-kit.ts";
import { managedPostgres } from "./managed-postgres.ts";
import { blockWith, runCommands } from "./shell.ts";

const PAGE = "docs/guide/moving-data.md";
const TIMEOUT_MS = 180_000;
const BINARY_VALUE = Buffer.from([0xff, 0x00, 0x80]);

/** Returns a PATH that has the programs. Installs the package of conda-forge if one is missing. */
async function pathWith(programs: readonly string[], condaPackage: string): Promise<string> {
  const path = process.env.PATH ?? "";
  if (programs.every((name) => Bun.which(name) !== null)) return path;
  if (Bun.which("micromamba") === null)
    throw new Error(`this test needs ${programs.join(" and ")}: install that, or micromamba`);
  const prefix = `${await temporaryFolder()}/conda`;
  await Bun.$`micromamba create -y -p ${prefix} -c conda-forge ${condaPackage}`.quiet();
  return `${prefix}/bin:${path}`;
}

/** Sends a request until the starting server accepts it, and returns the response. */
function callServer(
  url: string,
  method: string,
  body: string | Uint8Array<ArrayBuffer>,
): Promise<unknown> {
  return until(`${url} accepts a request`, async () => {
    const response = await fetch(url, { method, body }).catch(() => null);
    return response?.ok === true && (await response.json());
  });
}

test(
  "the keys of a real etcd arrive whole, and its binary values and leases are named",
  async () => {
    const PATH = await pathWith(["etcd", "etcdctl"], "etcd=3.4.16");
    const folder = await temporaryFolder();
    const [url, peer] = [`http://127.0.0.1:${freePort()}`, `http://127.0.0.1:${freePort()}`];
    const flags = [
      [
        `--listen-client-urls=${url}`,
        `--advertise-client-urls=${url}`,
        `--listen-peer-urls=${peer}`,
      ],
      [`--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`],
    ];
    startProcess(flags.flat(), folder, { PATH }, ["etcd"]);
    const call = (path: string, request: object) =>
      callServer(`${url}/v3/${path}`, "POST", JSON.stringify(request));
    const put = (key: string, value: string | Uint8Array, lease = 0) =>
      call("kv/put", {
        key: Buffer.from(key).toBase64(),
        value: Buffer.from(value).toBase64(),
        lease,
      });
    const target = await startTransferCluster();
    const env = { PATH, ETCDCTL_ENDPOINTS: url, HEDGEROW_SERVER: target.url };
    const etcdctl = 'etcdctl get "" --prefix -w json';
    await call("lease/grant", { ID: 7, TTL: 600 });
    expect(await runCommands(`${etcdctl} | hedgerow import`, folder, env)).toBe("0 keys\n");

    const values = { ...ODD_VALUES, large: "🌳".repeat(250_000) };
    for (const [key, value] of Object.entries(values)) await put(key, value);
    expect(await runCommands(blockWith(PAGE, "etcd.json"), folder, env)).toEndWith(
      "\n7 keys: 7 created\n",
    );
    expect(await target.values()).toEqual(values);

    await put("binary", BINARY_VALUE);
    await put("leased", "pod", 7);
    const output = await runCommands(etcdctl, folder, env);
    const stderr = expect.stringMatching(
      /"binary": value is binary.*\n.*"leased": key has a lease/,
    );
    expect(await target.run(["import"], output)).toEqual({ code: 2, stdout: "", stderr });
    const { stdout } = await target.run(["import", "--skip-invalid", "--lease-ttl", "1h"], output);
    expect(stdout).toBe("9 keys: 1 created, 7 unchanged, 1 invalid\n");
    expect(await target.node.get("leased")).toMatchObject([{ value: "pod", ttlMs: 3_600_000 }]);
    const limited = await runCommands(`${etcdctl} --limit 1`, folder, env);
    expect((await target.run(["import"], limited)).stderr).toContain("etcd counted 9 keys");
    const keysOnly = await runCommands(`${etcdctl} --keys-only`, folder, env);
    expect((await target.run(["import"], keysOnly)).stderr).toContain("no key has a value");
  },
  TIMEOUT_MS,
);

test(
  "the keys of a real Consul arrive whole, and its binary values and flags are named",
  async () => {
    const PATH = await pathWith(["consul"], "consul=1.7.3");
    const folder = await temporaryFolder();
    const ports = {
      http: freePort(),
      server: freePort(),
      serf_lan: freePort(),
      serf_wan: -1,
      dns: -1,
      grpc: -1,
    };
    await Bun.write(`${folder}/consul.json`, JSON.stringify({ ports, disable_update_check: true }));
    startProcess(
      ["agent", "-dev", "-bind=127.0.0.1", "-config-file=consul.json"],
      folder,
      { PATH },
      ["consul"],
    );
    const address = `127.0.0.1:${ports.http}`;
    const put = (path: string, value: string | Uint8Array) =>
      callServer(`http://${address}/v1/kv/${path}`, "PUT", Buffer.from(value));
    // Consul's keys do not begin with a slash.
    const entries = Object.entries(ODD_VALUES).map(
      ([key, value]) => [key.slice(1), value] as const,
    );
    for (const [key, value] of entries) await put(key, value);
    const target = await startTransferCluster();
    const env = { PATH, CONSUL_HTTP_ADDR: address, HEDGEROW_SERVER: target.url };
    expect(await runCommands(blockWith(PAGE, "consul kv export"), folder, env)).toBe(
      "6 keys: 6 created\n",
    );
    expect(await target.values()).toEqual(Object.fromEntries(entries));

    await put("binary", BINARY_VALUE);
    await put("flagged?flags=42", "v");
    expect(
      await target.run(
        ["import", "--skip-invalid"],
        await runCommands("consul kv export", folder, env),
      ),
    ).toEqual({
      code: 0,
      stdout: "8 keys: 6 unchanged, 2 invalid\n",
      stderr: expect.stringMatching(
        /"binary": value is binary.*\n.*"flagged": its flags would be lost.*\n$/,
      ),
    });
  },
  TIMEOUT_MS,
);

describeWithPostgres("moving data", () => {
  test(
    "the keys of SQLite arrive in PostgreSQL, and compare as unchanged",
    async () => {
      const folder = await temporaryFolder();
      const source = await startTransferCluster();
      for (const [key, value] of Object.entries(ODD_VALUES)) await source.node.put(key, value);
      await source.node.put("session", "open", { ttl: "1h" });
      const serveLine = blockWith(PAGE, "hedgerow serve", {
        "db.example/app": `admin@${(await managedPostgres()).host}/my_database`,
        ":9190": ":0",
        ":8180": ":0",
      });
      const [, store = "", flags = ""] =
        /^HEDGEROW_STORE='(.*)' hedgerow serve (.*)/.exec(serveLine) ?? [];
      const { url } = await serve(folder, flags.split(" "), undefined, { HEDGEROW_STORE: store });
      const commands = blockWith(PAGE, "keys.jsonl", {
        "http://127.0.0.1:9090": source.url,
        "http://127.0.0.1:9190": url,
      });
      expect(await runCommands(commands, folder)).toBe(
        "7 keys: 7 created\n7 keys: 7 unchanged (dry run: nothing was written)\n",
      );
      const { stdout } = await cli(["get", "--prefix", "/", "--json", "--server", url]);
      expect(JSON.parse(stdout)).toMatchObject(
        Object.entries(ODD_VALUES).map(([key, value]) => ({ key, value })),
      );
    },
    TIMEOUT_MS,
  );
});

test("the reference's file is imported, and its old session has expired", async () => {
  const { run } = await startTransferCluster();
  expect(
    (await run(["import"], blockWith("docs/reference/export.md", "hedgerow-keys"))).stdout,
  ).toBe("2 keys: 1 created, 1 expired\n");
});
