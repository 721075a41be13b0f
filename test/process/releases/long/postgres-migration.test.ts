import { expect, test } from "bun:test";
import { entry } from "../../../contract/world.ts";
import { append } from "../../../kit/append.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { LateRelay } from "../../../kit/postgres/late-relay.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { RELEASE_104A0BD9 } from "../../../kit/released.ts";
import { lookedAtLater } from "../../../kit/wait.ts";
import {
  ChangeReader,
  openAt,
  ReleasedDatabase,
  runLoops,
  untilOrdered,
} from "../../../unit/store/postgres/released-kit.ts";
import { leaderOf, podStarter } from "../pod.ts";

describeWithPostgres("released nodes during the migration of their tables", () => {
  test("104a0bd9, without rights to change tables: no put fails, and changes miss none", async () => {
    const database = await ReleasedDatabase.create(await sharedPostgres(), 1_000);
    const start = await podStarter({}, RELEASE_104A0BD9);
    const options = { store: database.url(database.user) };
    const pods = [await start("released", options), await start("current", options)];
    await leaderOf(pods);
    let puts = 0;
    const loops = runLoops(4, async (loop, n) => {
      await pods[loop % 2]?.call("put", `new/${n % 3}`, "v", { directWrite: loop < 2 });
      puts++;
    });
    await loops.untilMore(50);
    const store = await openAt(database.url(database.owner), { migrates: true });
    await untilOrdered(store);
    const reader = new ChangeReader(store.log, "new/");
    const reading = runLoops(1, () => reader.read());
    await loops.untilMore(400);
    await Promise.all([loops.stop(), reading.stop()]);
    expect(await reader.missed(database)).toEqual([]);
    expect(reader.entries).toHaveLength(puts);
  }, 180_000);
});

describeWithPostgres("a leader of 0.1.0 that is cut off between a put and its Sync message", () => {
  async function cutOffLeader() {
    const database = await ReleasedDatabase.create(await sharedPostgres());
    await untilOrdered(await openAt(database.url(database.owner), { migrates: true }));
    const relay = await LateRelay.listen(database.server.host);
    atEnd(() => relay[Symbol.asyncDispose]());
    const start = await podStarter({}, RELEASE_104A0BD9);
    const pod = await start("released", { store: database.url(database.user, relay) });
    await pod.call("put", "k", "first", {});
    relay.cutBeforeSync("stalled");
    void lookedAtLater([pod.call("put", "k", "stalled", {})]);
    await database.backendThat(
      "state = 'active' AND wait_event = 'ClientRead' AND backend_xid IS NOT NULL",
    );
    await pod.kill(); // the relay keeps the backend's connection open
    return openAt(database.url(database.user));
  }

  test("does not stop another node's put", async () => {
    const { log } = await cutOffLeader();
    await append(log, [entry("other", "1", "v")]);
    expect(await log.read("k", 0)).toMatchObject([{ value: "first" }]);
  });

  test("does not stop a takeover of its lock", async () => {
    const { lock } = await cutOffLeader();
    const [held] = await lock.list("hedge/spindle/lockname/");
    if (held === undefined) throw new Error("the leader has no lock");
    const { token: expectedToken, heartbeatId: watchedHeartbeatId } = held.row;
    const takeover = { name: held.name, writer: "b:1", leaseMs: 5_000, minAgeMs: 0 };
    expect((await lock.acquire({ ...takeover, expectedToken, watchedHeartbeatId })).kind).toBe(
      "acquired",
    );
  });
});
