// What a node does for clients with many schedules.
import { expect, spyOn, test } from "bun:test";
import type { ClientWaits } from "../../../src/claims/admin/client-waits.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { RunService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { scheduleRoutes } from "../../../src/http/api/schedules.ts";
import type { PeerRoute, ServedCall } from "../../../src/rpc/port.ts";
import type { ClientRuns, LeasedRun, RunRequest } from "../../../src/schedules/client-runs.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { MINUTE_MS, ScheduleStory } from "./schedule-story.ts";

const ID = "0123456789abcdef";

function requestFor(name: string, more: Partial<RunRequest> = {}): RunRequest {
  const definition = defineSchedule(name, "* * * * *", { timeZone: "UTC" });
  return { definition, worker: "python", isDeclared: true, waitMs: MINUTE_MS, ...more };
}

function requestsFor(count: number): RunRequest[] {
  return Array.from({ length: count }, (_, n) => requestFor(`job-${n}`));
}

function clientsOf(story: ScheduleStory): [ClientRuns, ClientRuns] {
  const [a, b] = story.leaderFirst();
  return [a.core.schedules.clients, b.core.schedules.clients];
}

/** Waits as a client of an older release does: with a call for each schedule. Returns the grants so far. */
function acquireEach(clients: ClientRuns, count: number): Map<string, LeasedRun> {
  const grants = new Map<string, LeasedRun>();
  for (const request of requestsFor(count)) {
    void clients
      .acquire(request, {})
      .then(({ leased }) => leased && grants.set(request.definition.name, leased));
  }
  return grants;
}

test("a node grants 32 due attempts at once, and a further one for each that its client confirms", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const grants = acquireEach(a, 80);
  story.until("a grant", MINUTE_MS, () => grants.size > 0);
  story.pass(800);
  expect(grants.size).toBe(32);
  for (const [name, { token }] of [...grants].slice(0, 10)) void a.renew(name, token, {});
  story.pass(500);
  expect(grants.size).toBe(42);
  // The client may have confirmed the others at another node.
  story.pass(5_000);
  expect(grants.size).toBe(80);
});

test("while its renewals are slow, a node grants one attempt at a time", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const { machine, core } = story.settledLeader();
  const grants = acquireEach(a, 80);
  story.until("32 grants", MINUTE_MS, () => grants.size === 32);
  spyOn(core.locks.leases, "renew").mockImplementation(
    (_name, _leaseMs, token) =>
      new Promise(
        (resolve) =>
          void machine.schedule(600, () => resolve({ token, heldForMs: 7_000, holdMs: 7_600 })),
      ),
  );
  for (const [name, { token }] of grants) void a.renew(name, token, {});
  story.pass(1_500);
  expect(grants.size).toBe(33);
});

test("120 fast renewals at once delay no start, even if other attempts are renewed at another node", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a, b] = clientsOf(story);
  /** Acquires at `a`, and confirms each grant at `renewer`. Returns the grants so far. */
  const start = (prefix: string, count: number, renewer: ClientRuns): Map<string, string> => {
    const tokens = new Map<string, string>();
    for (let n = 0; n < count; n++) {
      const name = `${prefix}-${n}`;
      void a.acquire(requestFor(name), {}).then(async ({ leased }) => {
        if (!leased) return;
        tokens.set(name, leased.token);
        await renewer.renew(name, leased.token, {});
      });
    }
    return tokens;
  };
  const running = start("running", 120, a);
  story.until("the running jobs", 2 * MINUTE_MS, () => running.size === 120);
  const renewForSecond = (): void => {
    story.value(Promise.all(Array.from(running, ([name, token]) => a.renew(name, token, {}))));
    story.pass(1_000);
  };
  renewForSecond();
  const [elsewhere, others] = [start("elsewhere", 10, b), start("other", 30, a)];
  for (let second = 0; second < 60 && elsewhere.size + others.size === 0; second++)
    renewForSecond();
  renewForSecond();
  expect([elsewhere.size, others.size]).toEqual([10, 30]);
});

test("a call that waits for its turn to start gets no attempt just before its timeout", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  story.value(a.acquire(requestFor("job", { waitMs: 0 }), {}));
  const grants = acquireEach(a, 80);
  story.until("32 grants", MINUTE_MS, () => grants.size === 32);
  const hurried = requestFor("job", { waitMs: 0, beginWithinMs: 500 });
  expect(story.value(a.acquire(hurried, {})).leased).toBeNull();
  expect(story.history()).toEqual([]);
});

test("a wait for many schedules names the due ones, begins none, and reads nothing while they are idle", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a, b] = clientsOf(story);
  const yearly = {
    definition: defineSchedule("yearly", "@yearly", { timeZone: "UTC" }),
    worker: "python",
  };
  const wanted = [yearly, requestFor("job"), requestFor("other")];
  expect(story.value(a.awaitDue(wanted, 1_000, {}))).toEqual([]);
  const reads = spyOn(story.settledLeader().core.log.reader, "get");
  expect(story.value(a.awaitDue(wanted, 10_000, {}))).toEqual([]);
  expect(reads).not.toHaveBeenCalled();
  expect(story.value(a.awaitDue(wanted, MINUTE_MS, {})).toSorted()).toEqual([1, 2]);
  expect(story.history()).toEqual([]);

  expect(story.value(b.acquire(requestFor("job", { waitMs: 0 }), {})).leased?.run.attempt).toBe(1);
  expect(story.value(a.awaitDue(wanted, 1_000, {}))).toEqual([2]);
  // The attempt's client crashes.
  expect(story.value(a.awaitDue(wanted.slice(0, 2), 15_000, {}))).toEqual([1]);
  expect(story.value(b.acquire(requestFor("job", { waitMs: 0 }), {})).leased?.run.attempt).toBe(2);
});

test("a schedule in a wait for many cannot be deleted, and runs by hand", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const { admin } = story.follower().core.schedules;
  const started = a
    .awaitDue([requestFor("job")], 20_000, {})
    .then(() => a.acquire(requestFor("job", { waitMs: 0 }), {}));
  story.pass(1_000);
  expect(story.outcome(admin.delete("job")).error?.code).toBe("taken");
  expect(story.value(admin.runNow("job")).manual).toBe(true);
  expect(story.value(started).leased?.run.manual).toBe(true);
});

test("a deletion succeeds if the end of a client's wait arrives just after it", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const { admin } = story.follower().core.schedules;
  const end = new AbortController();
  const waiting = a.awaitDue([requestFor("job")], 20_000, { signal: end.signal }).catch(() => []);
  story.pass(1_000);
  story.anyNode.machine.schedule(100, () => end.abort());
  story.value(admin.delete("job"));
  expect([story.value(waiting), story.value(admin.list())]).toEqual([[], []]);
});

test("a schedule cannot be deleted between two shared waits of its client", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const { admin } = story.follower().core.schedules;
  const end = new AbortController();
  const wanted = [requestFor("job"), requestFor("ended")];
  void a.awaitDue(wanted, 20_000, { signal: end.signal }).catch(() => []);
  story.pass(1_000);
  end.abort();
  story.anyNode.machine.schedule(100, () => void a.awaitDue(wanted.slice(0, 1), 20_000, {}));
  expect(story.outcome(admin.delete("job")).error?.code).toBe("taken");
  story.value(admin.delete("ended"));
});

test("if one renewal is stuck, RenewRuns returns the others before its timeout", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const { core } = story.settledLeader();
  const grants = acquireEach(a, 2);
  story.until("2 grants", MINUTE_MS, () => grants.size === 2);
  spyOn(core.locks.leases, "renew").mockImplementationOnce(() => new Promise(() => {}));
  const { handle } = scheduleRoutes(core.schedules, {} as ClientWaits, () => "").find(
    ({ method }) => method === RunService.method.renewRuns,
  ) as PeerRoute;
  const runs = Array.from(grants, ([name, { token }]) => ({ name, token }));
  const call = { timeoutMs: 4_000, signal: new AbortController().signal } as ServedCall;
  let response: unknown;
  void handle({ runs }, call).then((given) => (response = given));
  story.pass(3_500);
  expect(response).toMatchObject({
    renewals: [
      { lost: false, error: expect.stringContaining("not renewed in time") },
      { lease: { seconds: expect.any(BigInt) } },
    ],
  });
});

test("RenewRuns gives each of 260 attempts its own result, and loses only the ended ones", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a, b] = clientsOf(story);
  const granted = requestsFor(260).map((request) =>
    a.acquire({ ...request, acquisitionId: ID }, {}),
  );
  const runs = story
    .value(Promise.all(granted))
    .map(({ leased }, n) => ({ name: `job-${n}`, token: leased?.token ?? "" }));
  const ended = [3, 255];
  for (const { name, token } of runs.filter((_, n) => ended.includes(n)))
    story.value(a.finish(name, token, { outcome: "ok" }, {}));
  // Node a remembers the attempts, and node b reads them.
  for (const node of [a, b]) {
    const results = story.value(node.renewAll(runs, 3_000, {}));
    expect(results.map((result) => ("code" in result ? result.code : "renewed"))).toEqual(
      runs.map((_, n) => (ended.includes(n) ? "claim_lost" : "renewed")),
    );
  }
});

test("AwaitRuns names all of 260 due schedules, except one whose rows cannot be read", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const wanted = requestsFor(260);
  story.value(a.awaitDue(wanted, 5_000, {}));
  const { reader } = story.settledLeader().core.log;
  const get = reader.get.bind(reader);
  spyOn(reader, "get").mockImplementation((...given) =>
    JSON.stringify(given[0]).includes('/job-7"')
      ? Promise.reject(new HedgerowError("store_failed", "failing on purpose"))
      : get(...given),
  );
  story.pass(MINUTE_MS);
  const due = story.value(a.awaitDue(wanted, 5_000, {}));
  expect(due.toSorted((x, y) => x - y)).toEqual([...wanted.keys()].filter((n) => n !== 7));
  expect(story.outcome(a.awaitDue(wanted.slice(7, 8), 1_000, {})).error?.code).toBe("store_failed");
});

test.each([0, 1])(
  "after a lost response, node %d gives the attempt again, but only for its acquisition id",
  (index) => {
    const story = new ScheduleStory({ nodes: 2 });
    const nodes = clientsOf(story);
    const lost = story.value(nodes[0].acquire(requestFor("job", { acquisitionId: ID }), {})).leased;
    const retry = (acquisitionId?: string) =>
      story.value(
        (nodes[index] as ClientRuns).acquire(requestFor("job", { acquisitionId, waitMs: 0 }), {}),
      ).leased;
    story.pass(1_000);
    expect([retry(), retry(`other-${ID}`)]).toEqual([null, null]);
    expect(retry(ID)).toMatchObject({ token: lost?.token, run: { attempt: 1 } });
    story.value(nodes[0].finish("job", lost?.token ?? "", { outcome: "ok" }, {}));
    expect(retry(ID)).toBeNull();
    expect(story.history()).toEqual(["22:14 #1 ok"]);
  },
);

test("after the leader's crash, a retry gets its attempt although the node has no start left for it", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a, b] = clientsOf(story);
  const request = requestFor("job", { acquisitionId: ID });
  const lost = story.value(a.acquire(request, {})).leased;
  story.cluster.crash(story.settledLeader());
  // These starts wait for the next leader.
  acquireEach(b, 80);
  const retry = (acquisitionId: string) =>
    story.value(b.acquire({ ...request, acquisitionId, waitMs: 0, beginWithinMs: 500 }, {})).leased;
  expect(retry(`other-${ID}`)).toBeNull();
  expect(retry(ID)).toMatchObject({ token: lost?.token, run: { attempt: 1 } });
  story.value(b.finish("job", lost?.token ?? "", { outcome: "ok" }, { timeoutMs: 20_000 }));
  expect(story.history()).toEqual(["22:14 #1 ok"]);
});

test("a retry gets its attempt although the node's last poll has only found the lock held", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a, b] = clientsOf(story);
  const request = requestFor("job", { acquisitionId: ID, waitMs: 0 });
  story.value(a.awaitDue([request], MINUTE_MS, {}));
  const { log } = story.settledLeader().core;
  const put = log.put.bind(log);
  const mayWrite = Promise.withResolvers<void>();
  const writes = spyOn(log, "put").mockImplementationOnce((...given) =>
    mayWrite.promise.then(() => put(...given)),
  );
  const granted = a.acquire(request, {});
  story.until("the lock", 1_000, () => writes.mock.calls.length > 0);
  expect(story.value(b.acquire(requestFor("job", { waitMs: 0 }), {})).leased).toBeNull();
  mayWrite.resolve();
  const lost = story.value(granted).leased;
  expect(story.value(b.acquire(request, {})).leased).toMatchObject({ token: lost?.token });
});

test("an attempt whose lock has ended is not given again", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  const request = requestFor("job", { acquisitionId: ID });
  const token = story.value(a.acquire(request, {})).leased?.token ?? "";
  story.value(story.settledLeader().core.locks.leases.release("schedule/job", token, {}));
  expect(story.value(a.acquire(request, {})).leased?.run.attempt).toBe(2);
});

test("a message about one schedule touches no other schedule's worker", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [a] = clientsOf(story);
  let touches = 0;
  for (const { definition, ...request } of requestsFor(20)) {
    const counted = Object.defineProperty({ ...definition }, "name", {
      get() {
        touches++;
        return definition.name;
      },
    });
    void a.acquire({ ...request, definition: counted }, {});
  }
  story.declare();
  story.pass(2_000);
  touches = 0;
  story.value(story.follower().core.schedules.admin.pause("job"));
  story.pass(1_000);
  expect(touches).toBe(0);
});
