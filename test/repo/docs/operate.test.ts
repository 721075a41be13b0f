// Runs the commands and configurations of the pages on security, SQLite, Spanner and monitoring.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { silentLogger } from "../../../src/index.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { sharedEmulator } from "../../kit/spanner/emulator.ts";
import { describeWithEmulator } from "../../kit/spanner/rule.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { blockWith, runCommands } from "./shell.ts";

test.skipIf(Bun.which("openssl") === null)(
  "the node of operate/security.md serves its tokens over TLS, and refuses a call without one",
  async () => {
    const folder = await temporaryFolder();
    const port = freePort();
    const [tokens = "", serveLine = "", ...calls] = blockWith(
      "docs/operate/security.md",
      "--client-tls-cert",
      {
        "\\\n": "",
        "--http-addr :9090": `--peer-addr 127.0.0.1:0 --http-addr 127.0.0.1:${port}`,
        "node.example:9090": `127.0.0.1:${port}`,
      },
    ).split("\n");
    const certificate = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=node \
      -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt`;
    await runCommands(`${tokens}\n${certificate}`, folder);
    const node = startProcess(serveLine.split(/ +/).slice(1), folder, {}, PROGRAM);
    await until(
      "the node leads",
      () => node.stderr.includes("leading") && node.stderr.includes("serving"),
    );

    const trusted = { NODE_EXTRA_CA_CERTS: "tls.crt", CURL_CA_BUNDLE: "tls.crt" };
    const put = `hedgerow put samplekey secret-value --server https://127.0.0.1:${port} --token-file tokens`;
    const recordCurl = 'curl() { echo "$@" > arguments; command curl "$@"; }';
    const printed = await runCommands([recordCurl, put, ...calls].join("\n"), folder, trusted);
    // All users of a machine can read a command's arguments.
    expect(await Bun.file(join(folder, "arguments")).text()).not.toMatch(/[0-9a-f]{64}/);
    expect(printed).toMatch(/\(this node\).*secret-value/s);
    const anonymous = `curl -so /dev/null -w '%{http_code}' https://127.0.0.1:${port}/get -d samplekey`;
    expect(await runCommands(anonymous, folder, trusted)).toBe("401");
  },
);

/** Starts a node with these tokens. Returns a function that tells whether a token may put, or else get, a key. */
async function rightsAt(tokens: string) {
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    address: "127.0.0.1:0",
    logger: silentLogger,
    http: { listen: "127.0.0.1:0", tokens },
  });
  const rightOf = async (token: string, key: string): Promise<string> => {
    for (const [method, right] of Object.entries({ Put: "rw", Get: "ro" })) {
      const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
      const url = `${node.httpUrl}/hedgerow.v1.HedgerowService/${method}`;
      const { status } = await fetch(url, {
        method: "POST",
        headers,
        body: JSON.stringify({ key }),
      });
      if (status === 200) return right;
      expect(status).toBe(403);
    }
    return "-";
  };
  return async (token: string, ...keys: string[]) =>
    (await Promise.all(keys.map((key) => rightOf(token, key)))).join(" ");
}

test("the scopes of operate/security.md give each service its own names", async () => {
  const [shop, billing] = [crypto.randomUUID(), crypto.randomUUID()];
  const examples = { SHOP_TOKEN: shop, BILLING_TOKEN: billing };
  const rightsOf = await rightsAt(blockWith("docs/operate/security.md", "scope shop", examples));
  const keys = ["shop/orders/1", "shop/cart", "flags/a", "nightly", "billing/1"];
  expect(await rightsOf(shop, ...keys)).toBe("rw rw ro rw -");
  expect(await rightsOf(billing, ...keys)).toBe("ro - - - rw");
});

test.skipIf(Bun.which("openssl") === null || Bun.which("kubectl") === null)(
  "the commands of operate/deploy.md add a service's token, and keep the others",
  async () => {
    const folder = await temporaryFolder();
    const full = crypto.randomUUID();
    const metadata = { name: "hedgerow-clients" };
    const secret = {
      apiVersion: "v1",
      kind: "Secret",
      metadata,
      data: { tokens: btoa(`rw ${full}`) },
    };
    await Bun.write(join(folder, "secret.json"), JSON.stringify(secret));
    const commands = blockWith("docs/operate/deploy.md", "name=billing", {
      "get secret hedgerow-clients": "patch --local -f secret.json --patch {}",
      "patch secret hedgerow-clients": "patch --local -f secret.json -o json",
      "kubectl -n my-namespace annotate": "#",
    });
    const { data, stringData } = JSON.parse(await runCommands(commands, folder));
    const rightsOf = await rightsAt(atob(data.tokens));
    const tokens = [stringData["billing-token"], full];
    const rights = tokens.map((each) => rightsOf(each, "shop/1", "subscriptions/1"));
    expect(await Promise.all(rights)).toEqual(["- rw", "rw rw"]);
  },
);

test.skipIf(Bun.which("openssl") === null || Bun.which("kubectl") === null)(
  "in the Secret of operate/deploy.md, the service's token may write, and that of Prometheus reads no key",
  async () => {
    const block = blockWith("docs/operate/deploy.md", "generic hedgerow-clients", {
      "generic hedgerow-clients": "generic hedgerow-clients --dry-run=client -o json",
    });
    const { data } = await Bun.$`bash -ec ${block.slice(block.indexOf("rw="))}`.json();
    const rightsOf = await rightsAt(atob(data.tokens));
    const rights = ["service-token", "metrics-token"].map((key) => rightsOf(atob(data[key]), "k"));
    expect(await Promise.all(rights)).toEqual(["rw", "-"]);
  },
);

test("the commands of operate/sqlite.md restore the values that a running node had at the backup", async () => {
  const folder = await temporaryFolder();
  const run = (text: string) =>
    runCommands(
      blockWith("docs/operate/sqlite.md", text, { "/backups": folder, "sleep 90": "" }),
      folder,
    );
  const options = {
    store: `sqlite:${join(folder, "hedgerow.db")}`,
    address: "127.0.0.1:0",
    ...STALL_PROOF,
    logger: silentLogger,
  };
  const node = await start(options);
  await node.put("day", "monday");
  await run("hedgerow backup");
  await node.put("day", "tuesday");
  await node.stop();
  await run("cp /backups");
  expect(await (await start(options)).get("day")).toMatchObject([{ value: "monday" }]);
});

test.skipIf(Bun.which("promtool") === null)(
  "Prometheus accepts the scrape configuration of operate/monitoring.md",
  async () => {
    const folder = await temporaryFolder();
    const block = (text: string) =>
      blockWith("docs/operate/monitoring.md", text, { "/etc/prometheus": folder });
    await Bun.write(join(folder, "hedgerow-metrics-token"), "token");
    await Bun.write(
      join(folder, "prometheus.yaml"),
      block("scrape_configs") + block("credentials_file").replace(/^(?=.)/gm, "    "),
    );
    expect(await runCommands("promtool check config prometheus.yaml", folder)).toContain("SUCCESS");
  },
);

describeWithEmulator("operate/spanner.md, without its gcloud commands", () => {
  test("the setup creates a database on which a node leads, and the schema can be printed", async () => {
    const folder = await temporaryFolder();
    const page = "docs/operate/spanner.md";
    const database = `manual-${process.pid}`;
    const commands = [
      blockWith(page, "export HEDGEROW_STORE", { "my-database": database }),
      blockWith(page, "--ddl-file"),
    ];
    const env = {
      SPANNER_EMULATOR_HOST: await sharedEmulator(),
      HEDGEROW_HTTP_ADDR: `127.0.0.1:${freePort()}`,
      HEDGEROW_PEER_ADDR: `127.0.0.1:${freePort()}`,
    };
    const script = commands.join("").replace(/^(gcloud .*|hedgerow serve)$/gm, "");
    const store =
      (await runCommands(`${script}echo "$HEDGEROW_STORE"`, folder, env))
        .trim()
        .split("\n")
        .at(-1) ?? "";
    expect(await Bun.file(join(folder, "hedgerow.sql")).text()).toContain("CREATE TABLE");
    const node = await serve(folder, [], PROGRAM, { ...env, HEDGEROW_STORE: store });
    await until("the node leads", () => node.process.stderr.includes("leading"));
    expect(node.process.stderr).toContain(database);
  });
});
