import { afterAll, beforeAll, expect, test } from "bun:test";
import type { Cluster } from "../../../src/api/cluster.ts";
import { attach, connect } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { atEnd } from "../../kit/at-end.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { expectCode } from "../../kit/errors.ts";
import { until } from "../../kit/wait.ts";
import { NOBODY } from "./client-kit.ts";

// Programs that start without waiting. test/client-rules has the long outages.

const background = true;
const logger = silentLogger;

let cluster: SuiteCluster;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** A client whose connections are refused until `outage.isOver`. */
function clientInOutage() {
  const outage = { isOver: false, refused: 0 };
  const client = connect(cluster.urls[0] as string, {
    ...{ logger, timeoutMs: 60_000 },
    fetch(url, init) {
      if (outage.isOver) return fetch(url, init);
      outage.refused++;
      return Promise.reject(Object.assign(new Error("refused"), { code: "ECONNREFUSED" }));
    },
  });
  atEnd(() => client.close());
  return { client, outage };
}

const KINDS: [kind: string, open: () => Cluster][] = [
  ["node", () => cluster.nodes[0] as Cluster],
  [
    "client",
    () => {
      const { client, outage } = clientInOutage();
      outage.isOver = true;
      return client;
    },
  ],
];

test.each(KINDS)(
  "a %s's mirror in the background gives its first copy to onChange",
  async (kind, open) => {
    const own = open();
    await own.put(`${kind}/a`, "1", { timeoutMs: 60_000 });
    const changed: string[] = [];
    await using mirror = await own.mirror(`${kind}/`, {
      background,
      onChange: (changes) => changed.push(...changes.map(({ key }) => key)),
    });
    await until(() => mirror.synced);
    expect([changed, mirror.error]).toEqual([[`${kind}/a`], null]);
  },
);

test.each(KINDS)(
  "a %s's mirror in the background refuses a wait and an invalid prefix",
  async (_, open) => {
    const own = open();
    for (const wait of [{ timeoutMs: 1_000 }, { signal: new AbortController().signal }]) {
      const error = await expectCode(own.mirror("k/", { background, ...wait }), "invalid_argument");
      expect(error.message).toContain("has no effect with background");
    }
    await expectCode(own.mirror("k".repeat(100_000), { background }), "too_large");
  },
);

test("a mirror that starts in an outage names the cause, and reports it once", async () => {
  const { client, outage } = clientInOutage();
  const errors: string[] = [];
  const mirror = await client.mirror("k/", {
    background,
    onError: ({ code }) => errors.push(code),
  });
  await until(() => outage.refused > 2);
  expect([mirror.synced, mirror.size, errors]).toEqual([false, 0, ["unavailable"]]);
  expect(mirror.error?.message).toContain("cannot reach a node");
  outage.isOver = true;
  await until(() => mirror.synced);
});

test("a schedule and a task that are added in an outage begin after it", async () => {
  const { client, outage } = clientInOutage();
  const begun = new Set<string>();
  client.schedule("added-in-outage", "30 2 29 2 *", () => begun.add("job"), { timeZone: "UTC" });
  client.whileLocked("added-in-outage", () => begun.add("task"));
  await until(() => outage.refused > 4);
  outage.isOver = true;
  await client.runSchedule("added-in-outage");
  await until(() => begun.size === 2);
});

test.each(KINDS)("a %s tells the program whether its schedule is accepted", async (kind, open) => {
  const own = open();
  const declare = (cron: string) =>
    own.schedule(`verdict-${kind}`, cron, () => {}, { timeZone: "UTC" });
  const error = await expectCode(declare("*/90 * * * *").accepted, "invalid_argument");
  expect(error.message).toContain("@every 90m");
  const end = declare("30 2 29 2 *");
  await end.accepted;
  end();
});

test("a schedule's verdict waits through an outage, unless the schedule ends", async () => {
  const { client, outage } = clientInOutage();
  const [ended, refused] = ["ended", "refused"].map((name) =>
    client.schedule(name, "*/90 * * * *", () => {}),
  );
  await until(() => outage.refused > 2);
  ended?.();
  await ended?.accepted;
  outage.isOver = true;
  await expectCode(Promise.resolve(refused?.accepted), "invalid_argument");
});

test("a schedule's second declaration is refused, unless the first has ended", async () => {
  await using client = connect(cluster.urls[0] as string, { logger });
  const declare = () => client.schedule("twice", "30 2 29 2 *", () => {}, { timeZone: "UTC" });
  const end = declare();
  end();
  declare();
  end();
  expect(declare).toThrow('schedule "twice" is declared twice');
  expect(() => client.schedule("never", "0 0 30 2 *", () => {})).toThrow("never occurs");
});

test("attach in the background returns a process without a name or grants, and refuses a wait", async () => {
  await using attached = await attach(NOBODY, { background, logger, onKey: () => "" });
  const { name, address, leader, isLeader } = attached;
  expect([name, address, leader, isLeader, attached.owned("k")]).toEqual([
    "",
    "",
    null,
    false,
    null,
  ]);
  for (const wait of [{ waitMs: 1_000 }, { signal: new AbortController().signal }]) {
    const error = await expectCode(attach(NOBODY, { background, ...wait }), "invalid_argument");
    expect(error.message).toContain("has no effect with background");
  }
});
