// A canary declares other times than the stable processes, and is removed.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { ScheduleOptions } from "../../../src/api/schedules.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { MINUTE_MS, ScheduleStory } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const STABLE = "@every 10s";
const CANARY = "0 4 * * *";

interface ClientOptions extends ScheduleOptions {
  /** Milliseconds of each wait for a run, of the pause after it, and of the job. */
  readonly waitMs?: number;
  readonly pauseMs?: number;
  readonly jobMs?: number;
}

class CanaryStory extends ScheduleStory {
  /** The times of the runs that clients have begun. */
  readonly clientRuns: number[] = [];

  get nodes(): [SimulatedNode, SimulatedNode, SimulatedNode] {
    return this.cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  }

  get stored(): { cron: string; timeZone: string } {
    const [info] = this.value(this.anyNode.core.schedules.admin.list());
    return { cron: info?.cron ?? "", timeZone: info?.timeZone ?? "" };
  }

  /** Starts a client whose calls go to these nodes in turn. Returns a function that removes it. */
  startClient(cron: string, nodes: readonly SimulatedNode[], options: ClientOptions = {}) {
    const { waitMs = 3_000, pauseMs = 0, jobMs = 0, ...rules } = options;
    const definition = defineSchedule("job", cron, { timeZone: "UTC", ...rules });
    const removed = new AbortController();
    const { signal } = removed;
    const clock = this.cluster.databaseMachine;
    let calls = 0;
    const next = () => (nodes[calls++ % nodes.length] as SimulatedNode).core.schedules.clients;
    const poll = async () => {
      for (let isDeclared = false; !signal.aborted;) {
        const request = { definition, worker: cron, isDeclared, waitMs };
        const { leased, ...response } = await next().acquire(request, { signal });
        isDeclared = response.isDeclared;
        if (leased !== null) {
          this.clientRuns.push(leased.run.time);
          for (let ms = 0; ms < jobMs; ms += 1_000) {
            await sleep(clock, 1_000);
            await next().renew("job", leased.token, {});
          }
          await next().finish("job", leased.token, { outcome: "ok" }, {});
        }
        await sleep(clock, pauseMs);
      }
    };
    void poll().catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    this.pass(2_000);
    return () => removed.abort();
  }

  /** Passes time until the stored expression is this one. Returns the seconds. */
  secondsUntil(cron: string): number {
    const from = this.now;
    while (this.stored.cron !== cron && this.now - from < 2 * MINUTE_MS) this.pass(250);
    return (this.now - from) / 1e3;
  }

  /** The milliseconds since the epoch. */
  get wallMs(): number {
    return this.anyNode.machine.wallMicros() / 1e3;
  }
}

test("20 s after a canary's client has gone, the stable clients' expression applies, without catching up", () => {
  const story = new CanaryStory();
  const [a, b, c] = story.nodes;
  story.startClient(STABLE, [a, b, c]); // as behind a load balancer
  const remove = story.startClient(CANARY, [c, b]);
  story.pass(MINUTE_MS);
  expect(story.stored.cron).toBe(CANARY);
  remove();
  story.clientRuns.length = 0;
  const removedAt = story.wallMs;
  expect(story.secondsUntil(STABLE)).toBeWithin(19.9, 22);
  story.pass(20_000);
  expect(story.clientRuns).toHaveLength(2);
  expect(story.clientRuns[0]).toBeGreaterThan(removedAt + 19_900);
});

test("the same holds for a canary's zone, and if its node stops with it", () => {
  const story = new CanaryStory();
  const [a, b, c] = story.nodes;
  story.startClient(CANARY, [a, b]);
  const remove = story.startClient(CANARY, [c], { timeZone: "Asia/Tokyo" });
  story.pass(30_000);
  remove();
  story.cluster.stop(c);
  story.pass(19_000);
  expect(story.stored.timeZone).toBe("Asia/Tokyo");
  story.pass(9_000);
  expect(story.stored.timeZone).toBe("UTC");
});

test("in the library the canary's expression lasts while any process has it, and ends although its node stays", () => {
  const story = new CanaryStory({ nodes: 4 });
  const [a, b, c] = story.nodes;
  story.declare({ cron: STABLE }, [a]);
  story.pass(2_000);
  story.declare({ cron: CANARY }, [b]);
  story.pass(2_000);
  const end = story.declare({ cron: CANARY }, [c]);
  story.cluster.stop(b);
  story.pass(90_000);
  expect(story.stored.cron).toBe(CANARY);
  end();
  expect(story.secondsUntil(STABLE)).toBeWithin(19.9, 27);
});

test.each<[string, string, ClientOptions]>([
  ["asks only every 15 s", CANARY, { waitMs: 0, pauseMs: 15_000 }],
  ["runs jobs of 40 s", "@every 30s", { jobMs: 40_000 }],
])("a canary that %s keeps its expression", (_, cron, options) => {
  const story = new CanaryStory();
  const [a, b, c] = story.nodes;
  story.startClient(STABLE, [a]);
  story.startClient(cron, [b, c], options);
  story.pass(3 * MINUTE_MS);
  expect(story.stored.cron).toBe(cron);
});

test("runs of the stable clients by the canary's times do not keep these times", () => {
  const story = new CanaryStory();
  const [a, b] = story.nodes;
  story.startClient(STABLE, [a], { jobMs: 4_000 });
  story.startClient("@every 2s", [b])();
  expect(story.secondsUntil(STABLE)).toBeWithin(19, 30);
});

test("with no process running, the canary's expression stays", () => {
  const story = new CanaryStory();
  const [a, b] = story.nodes;
  const removals = [story.startClient(STABLE, [a]), story.startClient(CANARY, [b])];
  for (const remove of removals) remove();
  story.pass(MINUTE_MS);
  expect(story.stored.cron).toBe(CANARY);
});

test("while a member cannot say what its clients declare, the canary's expression stays", () => {
  const story = new CanaryStory();
  const [a, b, c] = story.nodes;
  const asked = spyOn(c.core.schedules, "declarationAgeMs").mockImplementation(() => {
    throw new Error("no such method");
  });
  story.startClient(STABLE, [a]);
  story.startClient(CANARY, [b])();
  story.pass(MINUTE_MS);
  expect(story.stored.cron).toBe(CANARY);
  asked.mockRestore();
  expect(story.secondsUntil(STABLE)).toBeWithin(15, 27);
});

test("a removed canary's other options do not apply to the stable clients' runs", () => {
  const story = new CanaryStory();
  const [a, b] = story.nodes;
  story.startClient(STABLE, [a], { jobMs: 3_000 });
  story.startClient(STABLE, [b], { timeoutMs: 1_000, retries: 5, catchUp: false })();
  story.pass(33_000);
  const ended = story.runs().filter(({ outcome }) => outcome !== null);
  expect(ended.map(({ outcome }) => outcome)).toEqual(["ok", "ok", "ok"]);
});
