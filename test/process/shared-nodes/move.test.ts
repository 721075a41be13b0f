// A service moves from sidecars of the last release to shared nodes, and back by an undone rollout.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { attach } from "../../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { sessionAt } from "../../kit/postgres/view-database.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { BINARY } from "../processes.ts";
import { POSTGRES } from "../stores.ts";
import { NodeDeployment, startNode, stopNode } from "./node-deployment.ts";
import { Tallies, TALLY_SERVICE } from "./tallies.ts";

const PODS = 2;
const SHARDS = 251;

/** Starts a pod, and returns the function that stops it. */
type PodTemplate = () => Promise<() => Promise<void>>;

async function doctorFailures(url: string): Promise<string[]> {
  const { stdout } = await $`${BINARY} doctor --server ${url} --json`.quiet().nothrow();
  const findings: { ok: boolean; says: string }[] = JSON.parse(`${stdout}`);
  return findings.filter(({ ok }) => !ok).map(({ says }) => says);
}

const statesOf = (prefix: string) => ({ [prefix]: { initial: {}, onMessage: () => "" } });

POSTGRES.describe("moving a service", () => {
  test("from sidecars of the last release to shared nodes and back, under load, no call fails and nothing is lost", async () => {
    const server = await sharedPostgres();
    await server.sql("CREATE DATABASE moving");
    const database = `postgres://postgres@${server.host}/moving`;
    const store = ["--store", `${database}?schema=hedgerow`];
    const flags = [...store, "--state-prefix", "tallies/", "--lease", "10s"];
    const binary = await LAST_RELEASE.binary();
    const folder = await temporaryFolder();
    await LAST_RELEASE.extract(folder, "clients/node");
    const olderService = join(folder, "service.mjs");
    await Bun.write(olderService, Bun.file(TALLY_SERVICE));
    await $`${binary} schema apply ${store}`.quiet();
    const inbox = await $`${binary} schema inbox tallies/ queue_tallies ${store}`.text();
    await sessionAt(database)(inbox);

    const tallies = new Tallies(database);
    const withSidecar: PodTemplate = async () => {
      const sidecar = await startNode({ binary, flags });
      const service = await tallies.startService(sidecar.url, olderService);
      return () => tallies.stopService(service).then(() => stopNode(sidecar));
    };
    const pods: (() => Promise<void>)[] = [];
    for (let i = 0; i < PODS; i++) pods.push(await withSidecar());
    await tallies.startQueuing();

    const shared = await NodeDeployment.start({ binary: BINARY, flags: [...flags, "--workers"] });
    const { url } = shared;
    const asWorker: PodTemplate = async () => {
      const service = await tallies.startService(url);
      return () => tallies.stopService(service);
    };
    const untilSharedNodesHold = (count: number) =>
      until(`the shared nodes hold ${count} shards`, async () => {
        const held = await Promise.all(
          shared.nodes.map((node) => node.metric("hedgerow_shards_held")),
        );
        return held.reduce((sum, each) => sum + each) === count;
      });
    const rollOut = async (template: PodTemplate) => {
      for (const stopOld of pods.splice(0)) {
        pods.push(await template());
        await stopOld();
        await tallies.untilAllWork(url, Date.now());
      }
    };

    await tallies.untilAllWork(url, Date.now());
    await untilSharedNodesHold(0);
    expect(await doctorFailures(url)).toEqual([]);
    await rollOut(asWorker);
    await untilSharedNodesHold(SHARDS);
    expect(await doctorFailures(url)).toEqual([]);
    await rollOut(withSidecar);
    await untilSharedNodesHold(0);

    await tallies.finishQueuing();
    expect([tallies.failures, await tallies.findLosses(url)]).toEqual([[], []]);
    const waits = tallies.calls.map(({ sentAt, endedAt }) => endedAt - sentAt);
    console.log(`${waits.length} calls, the longest of ${Math.max(...waits)} ms`);
  }, 400_000);

  test.each([
    ["a second service's workers", /only one kind has "a\S+ and "b\S+: stop the workers/, "b/"],
    ["a sidecar with onKey", /are not only actors.*its own cluster with --lock-name/, "a/"],
    ["a sidecar that routes", /are not only actors.*its own cluster with --lock-name/, "a/"],
  ])(
    "under a leader of the last release, doctor and the shared node's log name %s",
    async (mistake, text, workersPrefix) => {
      const store = await POSTGRES.make();
      atEnd(() => store[Symbol.asyncDispose]());
      const flags = ["--store", `${store.env.HEDGEROW_STORE}`, "--state-prefix", "a/,b/"];
      flags.push("--lease", "60s");
      using application = Bun.serve({
        hostname: "127.0.0.1",
        port: 0,
        fetch: () => new Response(),
      });
      const routes = mistake.endsWith("routes");
      const routing = [
        ...["--route", `127.0.0.1:${freePort()}`, "--route-to", application.url.host],
        ...["--route-header", "document", "--on-key", application.url.href],
      ];
      const binary = await LAST_RELEASE.binary();
      const sidecar = await startNode({ binary, flags: routes ? [...flags, ...routing] : flags });
      const onKey = mistake.endsWith("onKey") ? () => "" : undefined;
      await using _service = routes
        ? null
        : await attach(sidecar.url, { keyStates: statesOf("a/"), onKey });
      const shared = await startNode({ binary: BINARY, flags: [...flags, "--workers"] });
      await using _worker = await attach(shared.url, { keyStates: statesOf(workersPrefix) });

      await until("the log names it", () => /only one kind|not only actors/.test(shared.stderr));
      expect(await doctorFailures(shared.url)).toContainEqual(expect.stringMatching(text));
    },
    120_000,
  );
});
