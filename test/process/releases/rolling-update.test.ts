// Pods of an older release and today's pods in one cluster.
import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { realTimeTests, Stopwatch, unlessStalled } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { POSTGRES } from "../stores.ts";
import {
  DIRECTIONS,
  leaderOf,
  type Pod,
  podsOn,
  runsOf,
  UPGRADES,
  type StartPod,
  type Version,
} from "./pod.ts";
import { Reminders } from "./reminders.ts";
import { DOCUMENTS, doubleOwners, doubleRuns, Traffic } from "./traffic.ts";

const OPTIONS = { shards: 13 };
const TIMEOUT_MS = 480_000;
/** After this silence a node ends the calls on a link. So only a timed run can demand that no call fails. */
const SILENT_LINK_MS = 1_500;
/** Errors that a stalled pod or a new leader can cause. A wrong result has no code. */
const STALL_CODES = new Set<string | undefined>([
  "outcome_unknown",
  "unavailable",
  "timeout",
  "not_leader",
  "stopped",
]);

const realTimeTest = realTimeTests(TIMEOUT_MS);

/** Pods that own keys and share a schedule. */
class Deployment {
  readonly running: Pod[] = [];
  /** Also the pods that have stopped. */
  readonly all: Pod[] = [];

  constructor(private readonly startPod: StartPod) {}

  async add(version: Version): Promise<void> {
    const options = { ...OPTIONS, reminders: "fire" as const };
    const pod = await this.startPod(version, options);
    await pod.call("reportOwned", DOCUMENTS);
    await pod.call("schedule", "ends");
    this.running.push(pod);
    this.all.push(pod);
  }

  async remove(pod: Pod): Promise<void> {
    this.running.splice(this.running.indexOf(pod), 1);
    await pod.finishCalls(); // as behind a load balancer: a stopping node refuses its own program's calls
    await pod.stop();
  }

  versionAt(address: string | undefined): Version | undefined {
    return this.all.find((pod) => pod.address === address)?.version;
  }

  async untilScheduleRuns(): Promise<void> {
    const before = runsOf(...this.running).length;
    await until("the schedule runs", () => runsOf(...this.running).length > before);
  }
}

for (const { release, kind } of UPGRADES) {
  if (!LONG && kind !== POSTGRES) continue;
  kind.describe(`${release.name} on ${kind.name}`, () => {
    realTimeTest(
      "a rolling update and a rollback of three pods fail no call, lose no write, keys have one owner, and scheduled times, named alarms and calls with an id run once",
      async () => {
        const stopwatch = new Stopwatch();
        const deployment = new Deployment(await podsOn(kind, release));
        const { running, all } = deployment;
        await deployment.add("released");
        await Promise.all([2, 3].map(() => deployment.add("released")));
        await leaderOf(running);
        const reminders = new Reminders();
        await using traffic = new Traffic(running, { remind: reminders.set });
        const leadersOfBoth = new Set<Version>();
        const work = async (): Promise<Pod> => {
          const leader = await leaderOf(running);
          await Promise.all([traffic.untilAllWrite(), deployment.untilScheduleRuns()]);
          if (running.some(({ version }) => version !== leader.version))
            leadersOfBoth.add(leader.version);
          return leader;
        };

        for (const version of ["current", "released"] as const) {
          const leader = await work();
          for (const former of [...running.filter((pod) => pod !== leader), leader]) {
            await deployment.add(version);
            await work();
            await deployment.remove(former);
            await work();
          }
        }
        await traffic.stop();

        const lost = await traffic.violations(await leaderOf(running));
        expect([...lost, ...doubleOwners(all), ...doubleRuns(all)]).toEqual([]);
        expect(traffic.failures.filter(({ code }) => !STALL_CODES.has(code))).toEqual([]);
        expect(leadersOfBoth.size).toBe(2);
        for (const kind of ["owned", "run"]) {
          const pods = all.filter(({ events }) => events.some((event) => event.kind === kind));
          expect(new Set(pods.map(({ version }) => version)).size, kind).toBe(2);
        }
        const states = await reminders.expectEachOnce(await leaderOf(running));
        const setAndFiredBy = states.map(({ setBy, fired }) =>
          [setBy[0], fired[0]?.by].map((address) => deployment.versionAt(address)),
        );
        for (const direction of DIRECTIONS) expect(setAndFiredBy).toContainEqual([...direction]);

        unlessStalled(stopwatch.read(), SILENT_LINK_MS, () => {
          // A stream never moves to the next leader, so each of the two changes may end the one that is open.
          const { streams = [], others = [] } = Object.groupBy(traffic.failures, ({ key }) =>
            key === "stream" ? "streams" : "others",
          );
          expect(others).toEqual([]);
          expect(streams.filter(({ code }) => code !== "not_leader" && code !== "stopped")).toEqual(
            [],
          );
          expect(streams.length).toBeLessThanOrEqual(2);
          // Only a pod that stops during a run leaves it to the next.
          const repeated = runsOf(...all).filter(({ attempt }) => attempt > 1);
          expect(repeated.length).toBeLessThanOrEqual(all.length - running.length);
        });
      },
    );

    test.each([...DIRECTIONS])(
      "the %s leader grants a lock and a permit, and stops: the %s leader gives them to no other pod",
      async (first, next) => {
        const start = await podsOn(kind, release);
        const leader = await start(first, OPTIONS);
        await leaderOf([leader]);
        const pods = await Promise.all([start(next, OPTIONS), start(next, OPTIONS)]);
        const [holder, rival] = pods;
        await leaderOf([leader, ...pods]);
        const claims = ["lock", "permit"] as const;
        const expectTaken = async (pod: Pod): Promise<void> => {
          for (const claim of claims) {
            const refused = pod.call(claim, "jobs", "tryAcquire");
            await expect(refused).rejects.toMatchObject({ code: "taken" });
          }
        };
        for (const claim of claims) await holder.call(claim, "jobs", "acquire");
        await expectTaken(leader);
        await leader.call("stop");
        await leaderOf(pods);
        await expectTaken(rival);
        expect(await holder.call("heldClaims")).toBe(claims.length);
      },
      TIMEOUT_MS,
    );
  });
}
