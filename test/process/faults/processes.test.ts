import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { untilConclusive } from "../../kit/real-time.ts";
import { random } from "../../kit/seeds.ts";
import { Cluster, type Node } from "../processes.ts";
import { describeOnStores, type StoreKind } from "../stores.ts";
import { Figures } from "./figures.ts";
import { Trial } from "./trial.ts";
import { upgradeFormat } from "./upgrade-format.ts";

const LEASE_MS = 2_000;
const STOP_MS = 1.5 * LEASE_MS;
const CLUSTERS = LONG ? 3 : 1;
/** Number of faults per cluster. */
const KILLS = 10;
const STOPS = 2;
/** Number of faults after which other semaphores are used, since permits at killed nodes are free only after 7 s. */
const KILLS_PER_SEMAPHORE = 3;
/** Maximum attempts of the last cluster to complete COVERED. */
const MAX_TRIES = 3;
/** Figures that must not be 0, or their checkers have had nothing to check. */
const COVERED = [
  "deletes",
  "purges",
  "transfers repeated",
  "transfers without a leader",
  "lists",
  "watches resumed at another node",
  "keys expired with their ttl",
  "keys expired with their lock",
];

/**
 * Kills a node, and restarts it at its address, at once or when the others work again. Returns the milliseconds until
 * each of the others has acknowledged a write.
 */
async function kill(trial: Trial, victim: Node): Promise<number> {
  victim.signal("SIGKILL");
  await victim.exited();
  const writable = trial.writable(trial.cluster.living);
  if (random() < 0.5) victim.start();
  const tookMs = await writable;
  if (!victim.running) victim.start();
  return tookMs;
}

/** Suspends and resumes a node. Returns whether the others wrote meanwhile. */
async function stop(trial: Trial, victim: Node): Promise<boolean> {
  const others = trial.cluster.nodes.filter((node) => node !== victim);
  victim.signal("SIGSTOP");
  const writable = trial.writable(others);
  await Bun.sleep(STOP_MS);
  victim.signal("SIGCONT");
  return (await writable) < STOP_MS;
}

/** Runs all faults on one cluster. Returns the violations. */
async function surviving(kind: StoreKind, figures: Figures): Promise<string[]> {
  const store = await kind.make();
  await upgradeFormat(store);
  await using cluster = await Cluster.start({ store });
  let leader = await cluster.settled();
  await using trial = new Trial(kind, cluster);
  for (let i = 1; i <= KILLS; i++) {
    const killed = trial.victim(leader);
    figures.add({ kills: 1, "kills of the leader": killed === leader ? 1 : 0 });
    figures.worst("ms at worst to recover from a kill", await kill(trial, killed));
    leader = await trial.settled();
    if (i % KILLS_PER_SEMAPHORE === 0) trial.holders.renewSemaphores();
    if (i % (KILLS / STOPS) !== 0) continue;
    const stopped = trial.victim(leader);
    const isOutlived = await stop(trial, stopped);
    figures.add({ stops: 1, "stops of the leader": stopped === leader ? 1 : 0 });
    figures.add({ "of them with another leader": stopped === leader && isOutlived ? 1 : 0 });
    leader = await trial.settled();
  }
  await trial.givenOn();
  const violations = await trial.finish();
  figures.add(trial.figures);
  return violations;
}

describeOnStores("processes that are killed or stopped", (kind) => {
  test(
    `${CLUSTERS * KILLS} kill -9 and ${CLUSTERS * STOPS} stops of 1.5 leases: nothing is lost, twice, out of order or held by too many`,
    async () => {
      const figures = new Figures();
      for (let i = 1; i < CLUSTERS; i++) expect(await surviving(kind, figures)).toEqual([]);
      await untilConclusive(MAX_TRIES, "the random calls have left out a kind", async () => {
        expect(await surviving(kind, figures)).toEqual([]);
        figures.print(kind.name);
        return COVERED.every((what) => figures.sum(what) > 0);
      });
    },
    (CLUSTERS + MAX_TRIES) * 300_000,
  );
});
