// Times of steps and versions of states, between a real node and an HTTP service.
import { expect, test } from "bun:test";
import { connect, textOf } from "../../../../src/client/index.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { failureOf, until } from "../../../kit/wait.ts";
import { service } from "../kit.ts";

const KEY = "auctions/7";
const HOUR_MS = 3_600_000;

interface Step {
  readonly key: string;
  /** Absent for an alarm. */
  readonly message?: string;
  readonly state: Record<string, unknown> | null;
  readonly timeMs: number;
}

/** A service that records its steps. */
function stepService(respond: (step: Step) => object, port = 0) {
  const steps: Step[] = [];
  const url = service(async (request) => {
    const timeMs = Number(request.headers.get("hedgerow-step-time-ms") ?? Number.NaN);
    const step = { ...((await request.json()) as Step), timeMs };
    steps.push(step);
    return Response.json(respond(step));
  }, port);
  return { url: url.href, steps };
}

/** A client of a new node. Disposing stops both. */
async function startNode(folder: string, onKey: string, ...flags: string[]) {
  const node = await serve(folder, ["--state-prefix", "auctions/", "--on-key", onKey, ...flags]);
  const cluster = connect(node.url, { timeoutMs: 60_000 });
  return {
    cluster,
    /** Spares a test the wait for an alarm. */
    makeDue: (key: string) => cluster.put(`__alarms/${key}`, JSON.stringify({ at: Date.now() })),
    async [Symbol.asyncDispose]() {
      await cluster.close();
      node.process.child.kill("SIGTERM");
      await node.process.ended();
    },
  };
}

test("a service gets the step's time, and its alarm fires no earlier than the time that it sets", async () => {
  const { url, steps } = stepService(({ message, timeMs }) =>
    message === undefined ? {} : { state: {}, alarmAtMs: timeMs + Number(message) },
  );
  await using node = await startNode(await temporaryFolder(), url);
  const before = Date.now();
  await node.cluster.sendToOwner(KEY, `${HOUR_MS}`);
  const timeOf = (step: number) => steps[step]?.timeMs ?? Number.NaN;
  expect(timeOf(0)).toBeWithin(before - 1_000, Date.now() + 1_000);
  const alarm = await node.cluster.getEntry(`__alarms/${KEY}`);
  expect(JSON.parse(alarm?.value ?? "")).toEqual({ at: timeOf(0) + HOUR_MS });

  await node.cluster.sendToOwner(KEY, "200");
  await until("the alarm", () => steps.length === 3);
  expect(timeOf(2)).toBeGreaterThanOrEqual(timeOf(1) + 200);
});

test("an older service gets no newer state, whose alarm waits for a newer service", async () => {
  const folder = await temporaryFolder();
  const state = { __hedgerow_version: 2, takings: 500 };
  const newer = stepService(({ message }) => {
    if (message === "unversioned") return { state: { takings: 0 } };
    return message === undefined ? {} : { state, alarmInMs: HOUR_MS };
  });
  const startNewer = () => startNode(folder, newer.url, "--state-version", "auctions/=2");
  {
    await using node = await startNewer();
    await node.cluster.sendToOwner(KEY, "open");
    await expect(node.cluster.sendToOwner(KEY, "unversioned")).rejects.toThrow(
      "has version 2 and gives a state of version 1",
    );
  }
  {
    const older = stepService(() => ({ state: { revenue: 0 } }));
    await using node = await startNode(folder, older.url);
    await node.makeDue(KEY);
    expect(await failureOf(node.cluster.sendToOwner(KEY, "bid"))).toMatchObject({
      code: "no_handler",
      message: expect.stringContaining("has version 2, but its owner's handler has version 1"),
    });
    // The later alarm of another key shows that the leader has come to the waiting one.
    await node.cluster.sendToOwner("auctions/8", "open");
    await node.makeDue("auctions/8");
    await until("the other alarm", () => older.steps.some(({ message }) => message === undefined));
    expect(older.steps.map(({ key }) => key)).toEqual(["auctions/8", "auctions/8"]);
    expect(JSON.parse((await node.cluster.getEntry(KEY))?.value ?? "")).toEqual(state);
  }
  await using _ = await startNewer();
  const alarm = () => newer.steps.find(({ key, message }) => key === KEY && message === undefined);
  await until("the alarm", () => alarm() !== undefined);
  expect(alarm()?.state).toEqual(state);
});

test("an alarm that fell due while the service was down comes before a later message", async () => {
  const port = freePort();
  await using node = await startNode(await temporaryFolder(), `http://127.0.0.1:${port}/`);
  const keys = Array.from({ length: 10 }, (_, id) => `auctions/${id}`);
  for (const key of keys) {
    await node.cluster.put(key, '{"status":"open"}');
    await node.makeDue(key);
  }
  const bids = keys.map((key) => node.cluster.sendToOwner(key, "bid"));
  await expect(node.cluster.sendToOwner("other", "")).rejects.toThrow(); // lasts as long as refused attempts do
  stepService(
    ({ message, state }) =>
      message === undefined ? { state: { status: "closed" } } : { reply: state?.status },
    port,
  );
  expect((await Promise.all(bids)).map(textOf)).toEqual(keys.map(() => "closed"));
});

test("with --alarm-limit the service gets one alarm of the prefix at a time", async () => {
  const alarms = { running: 0, maxRunning: 0, ended: 0 };
  const url = service(async () => {
    alarms.maxRunning = Math.max(alarms.maxRunning, ++alarms.running);
    await Bun.sleep(100);
    alarms.running--;
    alarms.ended++;
    return Response.json({});
  });
  const flags = ["--alarm-limit", "auctions/=1"];
  await using node = await startNode(await temporaryFolder(), url.href, ...flags);
  const keys = Array.from({ length: 5 }, (_, id) => `auctions/${id}`);
  await Promise.all(keys.map((key) => node.cluster.put(key, "{}")));
  await Promise.all(keys.map(node.makeDue));
  await until("the alarms", () => alarms.ended === keys.length);
  expect(alarms.maxRunning).toBe(1);
});

test("with --named-alarm the service sets, reads and gets alarms by name, with the flag's policy", async () => {
  const later = Date.now() + HOUR_MS;
  const { url, steps } = stepService(({ message }) => {
    if (message === undefined) return { alarms: { charge: { soon: true } } };
    return { state: {}, alarms: { [message]: { alarmInMs: 0 }, renew: { alarmAtMs: later } } };
  });
  const flags = ["--named-alarm", "auctions/=charge:attempts=2:first-pause=10ms,auctions/=renew"];
  await using node = await startNode(await temporaryFolder(), url, ...flags);
  expect(await failureOf(node.cluster.sendToOwner(KEY, "chrage"))).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining("does not declare"),
  });
  await node.cluster.sendToOwner(KEY, "charge");
  const stored = async () =>
    JSON.parse(`${(await node.cluster.getEntry(`__timers/${KEY}`))?.value}`);
  await until("the last attempt", async () => (await stored()).charge.at === undefined);
  expect(await stored()).toEqual({
    charge: { attempts: 2, error: expect.stringContaining('"soon"') },
    renew: { at: later },
  });
  const attempt = { alarmName: "charge", alarmTimes: { renew: new Date(later).toISOString() } };
  expect(steps.slice(2)).toMatchObject([attempt, attempt]);
});
