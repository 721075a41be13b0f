import { expect, test } from "bun:test";
import { cli } from "../../kit/cli/cli-kit.ts";
import { withDev } from "./dev-kit.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { freePortRange } from "../../kit/ports.ts";
import { ANY_PORTS, startProcess } from "../../kit/cli/serve-kit.ts";

test("serve --store none: a node waits for the nodes to join, and needs no file", async () => {
  const folder = await testFolder();
  const port = freePortRange(4);
  const [first, second] = [port, port + 2];
  const start = (own: number) => {
    const listeners = ["--peer-addr", `127.0.0.1:${own}`, "--http-addr", `127.0.0.1:${own + 1}`];
    const joining = ["--store", "none", "--tls", "none", "--join", `127.0.0.1:${first}`];
    return startProcess(["serve", ...listeners, ...joining], folder);
  };
  const untilReady = (own: number, status: number) =>
    until(`/readyz has status ${status}`, async () => {
      const response = await fetch(`http://127.0.0.1:${own + 1}/readyz`).catch(() => null);
      return response?.status === status;
    });
  const early = start(second);
  await untilReady(second, 503);
  const seed = start(first);
  await untilReady(first, 200);
  await untilReady(second, 200);

  const server = `http://127.0.0.1:${second + 1}`;
  const { stdout } = await cli(["status", "--server", server, "--json"]);
  expect(JSON.parse(stdout)).toMatchObject({ leader: "", members: [{}, {}] });
  const put = await fetch(`${server}/put`, { method: "POST", body: "k v" });
  expect([put.status, await put.text()]).toEqual([
    501,
    "a write of keys needs a store, and there is none: start all nodes with one --store, such as sqlite:./hedgerow.db\n",
  ]);
  for (const node of [early, seed]) node.child.kill("SIGTERM");
  expect(await Promise.all([early.ended(), seed.ended()])).toEqual([0, 0]);
});

test("dev --store none: all nodes are members, and none waits for a leader", async () => {
  await withDev(2, async ({ rows }) => expect(rows().map(({ role }) => role)).toEqual(["", ""]), [
    "--store",
    "none",
  ]);
});

test("doctor --store none names the features that need no store", async () => {
  const { stdout } = await cli(["doctor", "--store", "none", ...ANY_PORTS]);
  expect(stdout).toContain("sharders and spill stores still work; serve needs --tls files or none");
});
