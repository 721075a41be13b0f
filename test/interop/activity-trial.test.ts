// Activities in real workers of each language, while nodes and workers end. The extended suite has the full sizes.
import { expect, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { Cluster } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { ACTIVITY_DRIVERS } from "./activity-trial/drivers.ts";
import { WORK_FLAGS, WorkService } from "./activity-trial/work-service.ts";
import { BalancedCluster } from "./balanced-cluster.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";

const LANGUAGES = Object.keys(ACTIVITY_DRIVERS);
const SIZE = LONG
  ? { count: 1_000, seconds: 60, rollouts: 2 }
  : { count: 40, seconds: 1, rollouts: 1 };
const ACTIVITIES_PER_ACTOR = 5;
const NEIGHBORS = 50;
/** A neighbor outlasts the killer that begins with it, and so crashes with it. */
const NEIGHBOR_MS = 5_000;

const commandOf = preparedDrivers(ACTIVITY_DRIVERS);

POSTGRES.describe("activities on PostgreSQL", () => {
  test(`${SIZE.count} activities of at least ${SIZE.seconds} s run exactly once through ${SIZE.rollouts} rollouts of three nodes and a kill of the leader, behind nginx, with workers in three languages`, async () => {
    const store = await POSTGRES.make();
    await using nodes = await BalancedCluster.start({
      store,
      proxy: "nginx",
      lease: "10s",
      flags: WORK_FLAGS,
    });
    await using service = new WorkService(nodes.url, nodes.cluster.folder);
    const share = SIZE.count / LANGUAGES.length;
    await Promise.all(LANGUAGES.map((each) => service.addWorker(commandOf(each), share)));
    const ids: string[] = [];
    const keys = Array.from({ length: SIZE.count / ACTIVITIES_PER_ACTOR }, (_, i) => `${i}`);
    for (let round = 0; round < ACTIVITIES_PER_ACTOR; round++)
      ids.push(...(await Promise.all(keys.map((key) => service.start(key, SIZE.seconds * 1_000)))));
    ids.sort();
    await service.until("all have begun", () => service.idsOf("began").length >= ids.length);

    const beganAt = performance.now();
    for (let i = 0; i < SIZE.rollouts; i++) await nodes.rollOut();
    const leader = await nodes.cluster.settled();
    leader.signal("SIGKILL");
    await leader.exited();
    await nodes.avoid(leader);
    await nodes.cluster.settled();
    console.log(`the faults took ${Math.round(performance.now() - beganAt)} ms`);
    await service.openGate(); // on a busy machine the faults may outlast the activities' own time
    await service.until(
      "all have ended",
      async () => (await service.results()).length >= ids.length,
    );

    expect(service.idsOf("signaled")).toEqual([]);
    expect(service.idsOf("began")).toEqual(ids);
    expect(await service.results()).toEqual(ids);
    expect(await service.unfinished()).toEqual([]);
    const shares = service.processes.map((each) => service.idsOf("began", [each]).length);
    expect(shares).toEqual(LANGUAGES.map(() => share));
  }, 900_000);

  // Each crash costs the lease of an attempt's lock, so these tests mostly wait.
  const killers = LANGUAGES.flatMap((language) => [0, 2_000].map((ms) => [language, ms] as const));
  test.concurrent.each(LONG ? killers : [])(
    `%s: an activity that kills its worker after %d ms stops and is shown as failed, and its ${NEIGHBORS} neighbors end`,
    async (language, ms) => {
      const store = await POSTGRES.make();
      await using cluster = await Cluster.start({ nodes: 1, store, flags: WORK_FLAGS });
      await using service = new WorkService((await cluster.settled()).url, cluster.folder);
      await service.addWorker(commandOf(language), 100);
      const starts = Array.from({ length: NEIGHBORS }, (_, i) =>
        service.start(`${i}`, NEIGHBOR_MS),
      );
      const neighbors = (await Promise.all(starts)).sort();
      await service.until("the neighbors run", () => service.idsOf("began").length >= NEIGHBORS);

      const startedAt = performance.now();
      const killer = await service.startKiller("killer", ms);
      await service.until("all have crashed once", () => service.processes.length > 1);
      await service.openGate();
      await service.until("each has ended or failed", async () =>
        (await service.unfinished()).every(({ phase }) => phase === "failed"),
      );
      const seconds = Math.round((performance.now() - startedAt) / 1_000);
      console.log(`${language}, ${ms} ms: ${service.processes.length - 1} crashes in ${seconds} s`);

      expect(await service.unfinished()).toMatchObject([
        { id: killer, phase: "failed", cause: "crashes" },
      ]);
      expect(await service.results()).toEqual(neighbors);
    },
    900_000,
  );
});
