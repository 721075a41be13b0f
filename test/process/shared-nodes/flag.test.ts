// Nodes that serve locks get `--workers` by a rolling update, and lose it again.
import { expect, test } from "bun:test";
import { attach, connect } from "../../../src/client/node.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { BINARY } from "../processes.ts";
import { POSTGRES } from "../stores.ts";
import { NodeDeployment } from "./node-deployment.ts";
import { Tallies } from "./tallies.ts";

const NAMES = Array.from({ length: 25 }, (_, i) => `customer-${i}`);
const LOCK_LEASE_MS = 15_000;

POSTGRES.describe("the flag --workers", () => {
  test.each(["the last release", "today's release"])(
    "nodes of %s without shards get the flag, lose it and get it again: no lock, permit, state or alarm is lost",
    async (release) => {
      const server = await sharedPostgres();
      const name = `flag_${release.slice(0, 3)}`;
      await server.sql(`CREATE DATABASE ${name}`);
      const database = `postgres://postgres@${server.host}/${name}`;
      const flags = ["--store", `${database}?schema=hedgerow`, "--lease", "10s"];
      const binary = release === "the last release" ? await LAST_RELEASE.binary() : BINARY;
      const plain = { binary, flags };
      const withFlag = {
        binary: BINARY,
        flags: [...flags, "--workers", "--state-prefix", "tallies/,early/"],
      };

      const deployment = await NodeDeployment.start(plain, 3);
      const { url } = deployment;
      await using holder = connect(url);
      await using rival = connect(url);
      const claimsOf = (client: typeof holder) =>
        NAMES.flatMap((each) => [
          client.lock(each, { leaseMs: LOCK_LEASE_MS }),
          client.semaphore(each, 1),
        ]);
      const held = await Promise.all(claimsOf(holder).map((claim) => claim.acquire()));
      const expectAllHeld = async () => {
        const lost = held.filter(({ signal }) => signal.aborted);
        expect(lost.map(({ signal }) => signal.reason)).toEqual([]);
        const tries = claimsOf(rival).map((claim) => claim.tryAcquire().catch(({ code }) => code));
        expect(new Set(await Promise.all(tries))).toEqual(new Set(["taken"]));
      };
      // This worker meets nodes without the flag during each rollout, and only such nodes in between.
      const keyStates = { "early/": { initial: {}, onMessage: () => "" } };
      await using early = await attach(url, { keyStates, background: true });
      const tallies = new Tallies(database);
      const runService = async () => {
        await until("the early worker is ready", () => early.isReady);
        await rival.sendToOwner("early/1", "");
        const since = Date.now();
        const service = await tallies.startService(url);
        await tallies.untilAllWork(url, since, ["call", "alarm"]);
        await tallies.stopService(service);
      };

      await deployment.rollOut(withFlag);
      await runService();
      await expectAllHeld();
      const states = await tallies.readStates(url);

      await deployment.rollOut(plain);
      await Bun.sleep(LOCK_LEASE_MS + 5_000); // a claim that these nodes do not renew has expired by now
      await expectAllHeld();
      expect(await tallies.readStates(url)).toEqual(states);
      const logs = deployment.nodes.flatMap(({ stderr }) => stderr.split("\n"));
      const ofActors = / ERROR | WARN .*(shard|prefix|state|alarm|worker|setting)/;
      const warnings = logs.filter((line) => ofActors.test(line));
      expect(warnings.filter((line) => !line.includes("alarms are late"))).toEqual([]);

      await deployment.rollOut(withFlag);
      await runService();
      await expectAllHeld();
      expect([tallies.failures, await tallies.findLosses(url)]).toEqual([[], []]);
      await Promise.all(held.map((claim) => claim.release()));
    },
    400_000,
  );
});
