import { expect, test } from "bun:test";
import { chmod, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { ANY_PORTS, serve, startProcess } from "../../kit/cli/serve-kit.ts";

const RW = "rw-0123456789abcdef";
const RO = "ro-0123456789abcdef";

async function writeSecret(path: string, text: string): Promise<void> {
  await writeFile(path, text);
  await chmod(path, 0o600);
}

/** A folder with the node's token file, `tokens`, and a file for each kind of client. */
async function folderWithTokens(): Promise<string> {
  const folder = await testFolder();
  await writeSecret(join(folder, "tokens"), `rw ${RW}\nro ${RO}\n`);
  await writeSecret(join(folder, "rw"), `\ufeff"${RW}"\r\n`);
  await writeSecret(join(folder, "ro"), `# for the dashboard\nro ${RO}\n`);
  await writeSecret(join(folder, "wrong"), "wrong-0123456789abcdef");
  return folder;
}

test("a client with an rw token can write, one with an ro token can read, others get the fix", async () => {
  const folder = await folderWithTokens();
  const tokens = join(folder, "tokens");
  const { process, url } = await serve(folder, ["--client-token-file", tokens]);
  const run = (token: string | null, argv: readonly string[], stdin?: Uint8Array<ArrayBuffer>) => {
    const file = token === null ? undefined : join(folder, token);
    return cli(argv, { HEDGEROW_SERVER: url, HEDGEROW_TOKEN_FILE: file }, stdin);
  };
  const put = ["put", "key", "value"];
  expect(await run("rw", put)).toMatchObject({ code: 0 });
  expect(await run("rw", ["lock", "name", "--", "true"])).toMatchObject({ code: 0, stderr: "" });
  const line = new TextEncoder().encode("line\n");
  expect(await run("rw", ["spill", "write", "records"], line)).toMatchObject({ code: 0 });
  for (const token of ["ro", "tokens"]) {
    expect((await run(token, ["get", "key"])).stdout).toContain("value");
    expect((await run(token, ["spill", "read", "records"])).stdout).toBe("line\n");
  }

  const close = ["spill", "close", "records"];
  for (const argv of [
    put,
    ["lock", "name", "--", "true"],
    ["broadcast", "x"],
    ["send", "x"],
    close,
  ])
    expect(await run("ro", argv)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(
        "needs a token with write access: use one that the node lists as rw (forbidden)\n",
      ),
    });
  for (const [token, line] of [
    [null, /^hedgerow put: .+ --token-file \(unauthenticated\)\n$/],
    ["wrong", /^hedgerow put: .+: use a token that the node lists now.+\(unauthenticated\)\n$/],
  ] as const)
    expect(await run(token, put)).toMatchObject({ code: 1, stderr: expect.stringMatching(line) });
  expect(await run("rw", close)).toMatchObject({ code: 0 });
  expect(process.stderr).not.toContain("0123456789abcdef");

  await writeSecret(tokens, `ro ${RO}\n`);
  await until("the removed token is refused", async () => (await run("rw", ["keys"])).code === 1);
  expect(await run("ro", ["keys"])).toMatchObject({ code: 0 });

  const address = ["--http-addr", new URL(url).host];
  const refused = await cli(["doctor", ...address]);
  expect(refused).toMatchObject({ code: 1, stdout: "" });
  expect(refused.stderr).toContain("asks for a token: give its --client-token-file");
  expect(await run("rw", ["doctor"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("use a token that the node lists now"),
  });
  const checked = await cli(["doctor", ...address, "--client-token-file", tokens]);
  expect(checked.stdout).toContain("is served by the node");
});

test("commands work within a token's scope, and doctor reports a token file that has become invalid", async () => {
  const folder = await testFolder();
  const [tokens, shop] = [join(folder, "tokens"), join(folder, "shop")];
  const line = "scope shop shop-0123456789abcdef rw:shop/*\n";
  await writeSecret(tokens, `${line}rw ${RW}\n`);
  await writeSecret(shop, line);
  const { url } = await serve(folder, ["--client-token-file", tokens]);
  const run = (words: string, file = shop) =>
    cli(words.split(" "), { HEDGEROW_SERVER: url, HEDGEROW_TOKEN_FILE: file });
  for (const words of [
    "put shop/a value",
    "get shop/a",
    "keys shop/",
    "publish shop/topic message",
    "lock shop/lock -- true",
    "locks --name shop/lock",
    "schedules",
    "members",
    "leader",
    "delete shop/a",
  ])
    expect([words, (await run(words)).code]).toEqual([words, 0]);
  expect((await run("status")).stdout).toMatch(/^scope +shop$/m);
  for (const [words, refused] of [
    ["put other/a value", 'write "other/a"'],
    ["keys", "read all names"],
    ["locks", "list all locks"],
    ["export --prefix shop/", "call StatePrefixes: use a token that the node lists as rw"],
    ["doctor", "read the nodes' reports"],
  ] as const) {
    const stderr = expect.stringContaining(`the scope shop may not ${refused}`);
    expect(await run(words)).toMatchObject({ code: 1, stderr });
  }
  expect(await run("put other/a value", tokens)).toMatchObject({ code: 0 });

  await writeSecret(tokens, `${line}rw ${RW}\nscope billing\n`);
  const checked = await until("doctor fails", async () => {
    const result = await run("doctor", tokens);
    return result.stdout.includes("file is invalid") && result;
  });
  expect(checked).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(
      /^FAIL +tokens +the token file is invalid at .* line 3: give scope/m,
    ),
  });
});

test("with tokens in variables alone, the node checks them, and commands and doctor send them", async () => {
  const variables = { HEDGEROW_CLIENT_TOKENS: `rw ${RW}, ro ${RO}` };
  const { process, url } = await serve(await testFolder(), [], undefined, variables);
  const put = (token: string) =>
    cli(["put", "key", "value"], { HEDGEROW_SERVER: url, HEDGEROW_TOKEN: token });
  expect((await put("")).stderr).toEndWith("(unauthenticated)\n");
  expect((await put(RO)).stderr).toEndWith("(forbidden)\n");
  expect(await put(`${RW}\n`)).toMatchObject({ code: 0 });
  expect((await put("two words")).stderr).toStartWith("hedgerow put: HEDGEROW_TOKEN: give one");
  const checked = await cli(["doctor", "--http-addr", new URL(url).host], variables);
  expect(checked.stdout).toContain("is served by the node");
  expect(process.stderr + checked.stdout).not.toContain("0123456789abcdef");
});

test.each([
  [{ HEDGEROW_CLIENT_TOKENS: `rw ${RW},${RO}` }, "HEDGEROW_CLIENT_TOKENS=... entry 2: give rw"],
  [{ HEDGEROW_CLIENT_TOKENS: `rw ${RW}`, HEDGEROW_CLIENT_TOKEN_FILE: "t" }, "give one of them"],
  [{ HEDGEROW_CLIENT_TOKENS: `rw ${RW}`, HEDGEROW_OPEN: "true" }, "leave out --open or the tokens"],
  [{ HEDGEROW_CALLBACK_KEYS: RW }, "HEDGEROW_CALLBACK_KEYS=... signs nothing"],
  [
    {
      HEDGEROW_CLIENT_TLS_CERT: `-----BEGIN PRIVATE KEY-----${RW}-----END PRIVATE KEY-----`,
      HEDGEROW_CLIENT_TLS_KEY: "key",
    },
    "HEDGEROW_CLIENT_TLS_CERT=(PEM text) holds no PEM certificate",
  ],
])("serve refuses the variables %j, and shows no secret", async (variables, problem) => {
  const { code, stderr } = await cli(["serve", "--http-addr", "127.0.0.1:0"], variables);
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(problem) });
  expect(stderr).not.toContain("0123456789abcdef");
});

test("the library takes its clients' tokens as text", async () => {
  await using node = await Hedgerow.start({
    store: "none",
    tls: "none",
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokens: `# a comment, with a comma\nro ${RO}` },
  });
  const statusWith = async (token: string) =>
    (await fetch(`${node.httpUrl}/metrics`, { headers: { authorization: `Bearer ${token}` } }))
      .status;
  expect([await statusWith(RO), await statusWith(RW)]).toEqual([200, 401]);
});

test.each([
  [["--http-addr", "0.0.0.0:0"], { HEDGEROW_CLIENT_TOKENS: "" }, "--http-addr 0.0.0.0:0"],
  [["--http-addr", ":0"], { HEDGEROW_CLIENT_TOKEN: `rw ${RW}` }, "--http-addr :0"],
  [["--grpc-addr", ":0"], { HEDGEROW_CLIENT_TOKEN_FILE: "" }, "--grpc-addr :0"],
])("serve %j without tokens is refused before it opens a store", async (flags, env, listener) => {
  const folder = await testFolder();
  const node = startProcess(["serve", ...ANY_PORTS, ...flags], folder, env);
  await until("the start ends", () => /serving|--open/.test(node.stderr));
  expect(node.stderr).toBe(
    `hedgerow serve: other machines can reach ${listener}, and the node has no tokens: give --client-token-file or HEDGEROW_CLIENT_TOKENS, listen on 127.0.0.1, or let anyone read and write with --open\n`,
  );
  expect([await node.ended(), await readdir(folder)]).toEqual([2, []]);
});

test("with --open a reachable listener needs no token, and accepts extra host names", async () => {
  const hosts = ["--http-hosts", "svc.example.com,b.example.com"];
  const flags = ["--http-addr", ":0", "--grpc-addr", ":0", ...hosts];
  const { process, url } = await serve(await testFolder(), [...flags, "--open"]);
  expect(process.stderr).not.toContain("WARN");
  expect((await fetch(`http://127.0.0.1:${new URL(url).port}/metrics`)).status).toBe(200);
  const statusFor = async (host: string) =>
    (await fetch(`http://127.0.0.1:${new URL(url).port}/livez`, { headers: { host } })).status;
  expect(await statusFor("svc.example.com:80")).toBe(200);
  expect(await statusFor("SVC.example.com")).toBe(200);
  expect(await statusFor("other.example.com")).toBe(421);
});

const openssl = Bun.which("openssl");
if (openssl === null) console.log("skipped: --ca, which needs openssl for a certificate");
test.skipIf(openssl === null)("a node and a client with its certificate use TLS", async () => {
  const folder = await testFolder();
  const [cert, key] = [join(folder, "crt"), join(folder, "key")];
  const made = Bun.spawnSync([
    ...["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
    ...["-nodes", "-keyout", key, "-out", cert, "-days", "1", "-subj", "/CN=x"],
    ...["-addext", "subjectAltName=IP:127.0.0.1"],
  ]);
  expect(made.exitCode).toBe(0);
  const { url } = await serve(folder, ["--client-tls-cert", cert, "--client-tls-key", key]);
  const status = (...flags: string[]) => cli(["status", "--timeout", "3s", ...flags]);
  expect(await status("--server", url, "--ca", cert, "--timeout", "60s")).toMatchObject({
    code: 0,
  });
  const distrusted = await status("--server", url);
  expect(distrusted).toMatchObject({ code: 1, stderr: expect.stringContaining("--ca") });
  expect(await status("--server", url.replace("https:", "http:"))).toMatchObject({ code: 1 });
  // Beside a node, commands accept any certificate, but only at that node's loopback address.
  const beside = (HEDGEROW_HTTP_ADDR: string, timeout: string) =>
    cli(["status", "--server", url, "--timeout", timeout], {
      HEDGEROW_HTTP_ADDR,
      HEDGEROW_CLIENT_TLS_CERT: cert,
    });
  expect(await beside(`:${new URL(url).port}`, "60s")).toMatchObject({ code: 0 });
  expect(await beside(":1", "3s")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("--ca"),
  });
  const missing = await status("--server", url, "--ca", join(folder, "none"));
  expect(missing).toMatchObject({ code: 2, stderr: expect.stringContaining("--ca ") });
});

const NO_TOKEN = " holds no token: give one";
const INVALID = " line 2: give one token of letters, digits and - . _ ~ + /";

test.each([
  ["", NO_TOKEN],
  ["# nothing\n", NO_TOKEN],
  ["#\ntwo words\n", INVALID],
  ["#\nrw with-an-ö\n", INVALID],
  ["#\n“chat-quotes”\n", INVALID],
])("a token file with %j is refused by its name", async (text, problem) => {
  const path = join(await testFolder(), "token");
  await writeSecret(path, text);
  const stderr = `hedgerow status: --token-file ${path}${problem}\n`;
  expect(await cli(["status", "--token-file", path])).toEqual({ code: 2, stdout: "", stderr });
});

test("a missing token file is refused by the variable that names it", async () => {
  const path = join(await testFolder(), "missing");
  const { code, stderr } = await cli(["status"], { HEDGEROW_TOKEN_FILE: path });
  expect(code).toBe(2);
  expect(stderr).toStartWith(`hedgerow status: HEDGEROW_TOKEN_FILE=${path} cannot be read: `);
});
