import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

const [READER, WRITER] = ["r".repeat(16), "w".repeat(16)];
const TOKENS = `ro ${READER}\nrw ${WRITER}`;

/** Starts a node with tokens. `own` has the variables of its container. */
async function startNode() {
  const folder = await temporaryFolder();
  const tokenFile = join(folder, "tokens");
  await writeFile(tokenFile, TOKENS, { mode: 0o600 });
  const node = await Hedgerow.start({
    store: `sqlite:${join(folder, "hedgerow.db")}`,
    address: "127.0.0.1:0",
    name: "pod-1",
    http: { listen: "127.0.0.1:0", tokenFile },
    ...STALL_PROOF,
  });
  atEnd(() => node.stop());
  await until("the node leads", () => node.isLeader);
  const { port, origin: url } = new URL(node.httpUrl ?? "");
  return { url, own: { HEDGEROW_HTTP_ADDR: `:${port}`, HEDGEROW_CLIENT_TOKEN_FILE: tokenFile } };
}

test("with a node's own variables, commands find its port and a token that may write", async () => {
  const { own } = await startNode();
  const listed = { ...own, HEDGEROW_CLIENT_TOKEN_FILE: "", HEDGEROW_CLIENT_TOKENS: TOKENS };
  for (const environment of [own, listed]) {
    expect(await cli(["put", "key", "value"], environment)).toMatchObject({ code: 0, stderr: "" });
    expect((await cli(["status"], environment)).stdout).toContain("pod-1");
  }
  const asReader = await cli(["put", "key", "value"], { ...own, HEDGEROW_TOKEN: READER });
  expect(asReader.stderr).toContain("(forbidden)");
});

test("a server at another address does not get the node's tokens", async () => {
  const { url, own } = await startNode();
  const environment = { ...own, HEDGEROW_HTTP_ADDR: `:${freePort()}` };
  const { stderr } = await cli(["status", "--server", url], environment);
  expect(stderr).toContain("(unauthenticated)");
});

test("with a client's variables, doctor checks that node, and not this machine's ports", async () => {
  const { url } = await startNode();
  const unused = { HEDGEROW_HTTP_ADDR: `127.0.0.1:${freePort()}` };
  const { stdout } = await cli(["doctor"], {
    ...unused,
    HEDGEROW_SERVER: url,
    HEDGEROW_TOKEN: READER,
  });
  expect(stdout).toMatch(/^ok +server +.*pod-1/m);
  expect(stdout).toMatch(/^ok +leader /m);
  expect(stdout).not.toContain("peer port");
});

test("if no node responds at HEDGEROW_SERVER, doctor fails, unless --http-addr names another", async () => {
  const { own } = await startNode();
  const environment = { ...own, HEDGEROW_SERVER: `http://127.0.0.1:${freePort()}` };
  const { code, stdout } = await cli(["doctor"], environment);
  expect(stdout).toMatch(new RegExp(`^FAIL +nodes +.*${environment.HEDGEROW_SERVER}`, "m"));
  expect(code).toBe(1);
  const local = await cli(["doctor", "--http-addr", own.HEDGEROW_HTTP_ADDR], environment);
  expect(local.stdout).toContain("is served by the node pod-1");
  expect(local.stdout).toMatch(/^ok +peer port .* is served by pod-1/m);
});
