// `dev` and test nodes have no tokens, so they must stay out of the database of a real cluster.
import { expect, test } from "bun:test";
import { lockRowName } from "../../../../src/lease/row-name.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openStore } from "../../../../src/store/open.ts";
import { PROGRAM, testFolder } from "../../../kit/cli/process-kit.ts";
import { serve, startDev, startProcess } from "../../../kit/cli/serve-kit.ts";
import { freePortRange } from "../../../kit/ports.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";

/** A renewal that a busy machine delays beyond the lease would look like a crash. */
const LEASE = ["--lease", "8s"];

async function storeFlags(schema: string): Promise<string[]> {
  return ["--store", `${(await sharedPostgres()).url}?schema=${schema}`];
}

function devCommand(): string[] {
  const port = freePortRange(2);
  return ["dev", "--nodes", "1", "--http-port", `${port}`, "--peer-port", `${port + 1}`];
}

async function expectRefusal(argv: readonly string[]): Promise<void> {
  const command = startProcess(argv, await testFolder());
  await command.waitForOutput(/a cluster runs|http:/);
  expect(command.stderr).toMatch(/a cluster runs on postgres:.*: .*\?schema=/);
  expect(await command.ended()).toBe(2);
}

describeWithPostgres("a node without tokens on a given database", () => {
  test("dev refuses a running cluster of the last release under any lock name, and starts in another schema", async () => {
    const store = await storeFlags("real_released");
    const flags = [...store, ...LEASE, "--lock-name", "billing"];
    await serve(await testFolder(), flags, [await LAST_RELEASE.binary()]);
    await expectRefusal([...devCommand(), ...store]);
    await startDev(await testFolder(), PROGRAM, [...(await storeFlags("own")), "--nodes", "1"]);
  });

  test("dev starts on the database of a crashed cluster", async () => {
    const store = [...(await storeFlags("real_crashed")), "--lease", "2s"];
    const { process } = await serve(await testFolder(), store);
    process.child.kill("SIGKILL");
    await startDev(await testFolder(), PROGRAM, [...store, "--nodes", "1"]);
  });

  test("a test node refuses a cluster whose leader is on another machine", async () => {
    const flags = await storeFlags("real_elsewhere");
    const tables = { lockTable: "locktable", logTable: "logtable" };
    const store = await openStore(`${flags[1]}`, { ...tables, runtime: systemRuntime() });
    const name = lockRowName("shop");
    const takeover = {
      name,
      writer: "pod.invalid:8080",
      leaseMs: 60_000,
      expectedToken: null,
      minAgeMs: 0,
    };
    const { token } = (await store.lock.acquire(takeover)) as { token: number };
    let hasEnded = false;
    const refusal = expectRefusal(["test-node", ...flags]).finally(() => (hasEnded = true));
    const renew = async () => {
      for (; !hasEnded; await Bun.sleep(100)) await store.lock.renew(name, token);
    };
    await Promise.all([refusal, renew().finally(() => store.close())]);
  });

  test("two test nodes share a database", async () => {
    const store = await storeFlags("test_nodes");
    for (const _ of [1, 2])
      await startProcess(["test-node", ...store], await testFolder()).waitForOutput(/^http:/m);
  });
});
