// Clusters on a PostgreSQL primary with a synchronous replica, whose backends and servers end.
// A promotion may lose a version that a read has shown only if it appeared while the replica was down, and its put was
// not acknowledged before the primary stopped. Reads of the accounts that span such a time are not checked.
import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { untilConclusive } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { Cluster } from "../processes.ts";
import { POSTGRES } from "../stores.ts";
import { Figures } from "./figures.ts";
import { describeOnRoutes, type Route } from "./postgres-routes.ts";
import { ReplicatedPostgres } from "./replicated-postgres.ts";
import { Trial } from "./trial.ts";

/** How often the cluster gets each of FAULTS. */
const ROUNDS = LONG ? 2 : 1;
/** Time for a put's statement to reach the server. A run in which it takes longer is inconclusive. */
const STATEMENT_MS = 500;
const MAX_TRIES = 5;

type Fault = (postgres: ReplicatedPostgres) => Promise<void>;

/** Faults that end a commit's wait for the replica. */
const INTERRUPTIONS = {
  "immediate restarts": (postgres) => postgres.restart("immediate"),
  "fast restarts": (postgres) => postgres.restart("fast"),
  "terminations of all backends": (postgres) => postgres.terminateBackends(),
} satisfies Record<string, Fault>;

const FAULTS: Readonly<Record<string, Fault>> = {
  ...INTERRUPTIONS,
  "terminations while commits wait": (postgres) =>
    postgres.whileReplicaHangs(async () => {
      await postgres.commitsWait(2);
      await postgres.terminateBackends();
    }),
};

/** Waits until all nodes write again, and the lock has a new holder. */
async function recover(trial: Trial, figures: Figures, from: string): Promise<void> {
  figures.worst(`ms at worst to recover from ${from}`, await trial.writable(trial.cluster.nodes));
  await trial.settled();
}

async function killLeader(trial: Trial): Promise<void> {
  const leader = await trial.cluster.settled();
  leader.signal("SIGKILL");
  await leader.exited();
  await trial.writable(trial.cluster.living);
  leader.start();
  await trial.settled();
}

/**
 * While the replica is away, interrupts the commit of a `directWrite` put, and repeats the put with its id through each
 * node. Then promotes the replica. Returns whether a get showed the put's version before the repetitions.
 */
async function repeatUnreplicatedPut(route: Route, interrupt: Fault): Promise<boolean> {
  await using postgres = await ReplicatedPostgres.start(route);
  await using cluster = await Cluster.start({ store: postgres.settings });
  const [, writer, reader] = await cluster.leaderAndFollowers();
  await using trial = new Trial(POSTGRES, cluster);
  const { recorder, callers, holders } = trial;
  await trial.settled();
  // The put must not queue behind another commit: a table has one at a time, and none ends without the replica.
  holders.lockRests = true;
  await callers.pause();
  await recorder.put(writer, { key: "key", directWrite: true });
  const put = { key: "key", id: "unreplicated", directWrite: true };
  let isShown = false;
  recorder.latePromotion = await postgres.promoteLate(async () => {
    const first = recorder.put(writer, put);
    await Bun.sleep(STATEMENT_MS);
    holders.lockRests = false;
    callers.resume();
    await Bun.sleep(2 * POSTGRES.pauseMs); // the callers' puts wait for the replica, too
    await postgres.commitsWait(1);
    await interrupt(postgres);
    await first;
    const [newest] = await until("a get succeeds", () => recorder.get(reader, put.key, 0));
    isShown = newest === put.id;
    await Promise.all(cluster.nodes.map((node) => recorder.put(node, put)));
  });
  const figures = new Figures();
  await recover(trial, figures, "the promotion");
  expect(await trial.finish()).toEqual([]);
  figures.add(trial.figures);
  figures.print(`PostgreSQL, ${route.name}, a replica that was away`);
  return isShown;
}

describeOnRoutes("with a synchronous replica", (route) => {
  test(
    "ended backends, restarts, kill -9 of the leader and a promotion: nothing is lost, twice, out of order or held by too many",
    async () => {
      const figures = new Figures();
      await using postgres = await ReplicatedPostgres.start(route);
      await using cluster = await Cluster.start({ store: postgres.settings });
      await cluster.settled();
      await using trial = new Trial(POSTGRES, cluster);
      await trial.settled();
      for (let round = 0; round < ROUNDS; round++) {
        for (const [name, fault] of Object.entries(FAULTS)) {
          await fault(postgres);
          await recover(trial, figures, "restarts and terminations");
          figures.add({ [name]: 1 });
        }
      }
      await killLeader(trial);
      await postgres.promote();
      await recover(trial, figures, "a promotion");
      expect(await trial.finish()).toEqual([]);
      figures.add({ promotions: 1, ...trial.figures });
      figures.print(`PostgreSQL, ${route.name}`);
    },
    ROUNDS * 600_000,
  );

  test.each(Object.entries(INTERRUPTIONS).slice(0, LONG ? undefined : 1))(
    "%s while the replica is away, repeated puts, then its promotion: no acknowledged put is lost",
    (_, interrupt) =>
      untilConclusive(MAX_TRIES, "the interrupted commit did not have the put", () =>
        repeatUnreplicatedPut(route, interrupt),
      ),
    MAX_TRIES * 240_000,
  );
});
