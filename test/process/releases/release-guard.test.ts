import { expect, test } from "bun:test";
import { LAST_RELEASE as LAST_VERSION } from "../../../src/members/release-guard.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { ANY_PORTS, type ServedNode, serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE, UNSUPPORTED_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";

const TIMEOUT_MS = 300_000;
const UPDATE_FIRST = "update all nodes to 0.11.0 first, or stop them all before you start";

/** Starts a node that must fail. Returns its standard error. */
async function refusalOf(folder: string, program: readonly string[]): Promise<string> {
  const node = startProcess(["serve", ...ANY_PORTS], folder, {}, program);
  await node.ended();
  expect(node.child.exitCode).toBeGreaterThan(0);
  return node.stderr;
}

/** Expects that these nodes are the members, and that each of them commits a put. */
async function expectCluster(...nodes: ServedNode[]): Promise<void> {
  const peers = nodes.map(({ peer }) => peer).sort();
  for (const { url } of nodes) {
    await until(`${url} lists only ${peers.join()}`, async () => {
      const { members } = JSON.parse((await cli(["status", "--json", "--server", url])).stdout);
      const addresses = (members as { address: string }[]).map(({ address }) => address);
      return Bun.deepEquals(addresses.sort(), peers);
    });
    expect(await cli(["put", "key", url, "--server", url])).toMatchObject({ code: 0 });
  }
}

test("the guard's last release is the one that the tests run", () => {
  expect(JSON.parse(LAST_RELEASE.text("package.json")).version).toBe(LAST_VERSION);
});

test(
  "a node does not join while a leader or a follower has 0.10.0, and joins once all have 0.11.0",
  async () => {
    const folder = await temporaryFolder();
    const [unsupported, last] = [
      [await UNSUPPORTED_RELEASE.binary()],
      [await LAST_RELEASE.binary()],
    ];
    const first = await serve(folder, [], unsupported);
    const doctor = await cli([
      "doctor",
      "--store",
      `sqlite:${folder}/hedgerow.db`,
      "--http-addr",
      new URL(first.url).host,
      "--peer-addr",
      first.peer,
    ]);
    expect(doctor.stdout).toMatch(/^FAIL +releases +0\.10\.0 at .*before 0\.11\.0$/m);
    const updated = await serve(folder, [], last);
    const refusal = await refusalOf(folder, PROGRAM);
    expect(refusal).toContain(`the member ${first.peer} runs 0.10.0`);
    expect(refusal).toContain(UPDATE_FIRST);
    await expectCluster(first, updated);

    first.process.child.kill("SIGTERM");
    await expectCluster(updated);
    const follower = await serve(folder, [], unsupported);
    expect(await refusalOf(folder, PROGRAM)).toContain(`the member ${follower.peer} runs 0.10.0`);

    follower.process.child.kill("SIGTERM");
    await expectCluster(updated);
    await expectCluster(updated, await serve(folder));
  },
  TIMEOUT_MS,
);

test(
  "a node of 0.10.0 does not join a cluster of this version, which goes on",
  async () => {
    const folder = await temporaryFolder();
    const program = [await UNSUPPORTED_RELEASE.binary()];
    const node = await serve(folder);
    expect(await refusalOf(folder, program)).toContain("before 0.11.0: update this node");
    await expectCluster(node);
  },
  TIMEOUT_MS,
);

test(
  "a node that took the lock while a cluster of 0.10.0 had no leader stops, and that cluster goes on",
  async () => {
    const folder = await temporaryFolder();
    const program = [await UNSUPPORTED_RELEASE.binary()];
    const leader = await serve(folder, [], program);
    const follower = await serve(folder, [], program);
    follower.process.child.kill("SIGSTOP");
    leader.process.child.kill("SIGTERM");
    await leader.process.ended();
    const { process } = await serve(folder);

    follower.process.child.kill("SIGCONT");
    await process.ended();
    expect(process.child.exitCode).toBeGreaterThan(0);
    expect(process.stderr).toContain(UPDATE_FIRST);
    await expectCluster(follower);
  },
  TIMEOUT_MS,
);
