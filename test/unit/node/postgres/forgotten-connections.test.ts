// A write that is safe to retry goes onto an idle connection without a check. Each other write checks it first.
import { expect, test } from "bun:test";
import { connect } from "../../../../src/client/index.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { expectCode } from "../../../kit/errors.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { untilStill } from "../../../kit/wait.ts";
import { proxyBefore } from "../../store/postgres/kit.ts";
import { startLeader, urlOf } from "./kit.ts";

/** Longer than a node trusts an idle connection. */
const IDLE_MS = 400;
/** Longer than the calls' timeouts, so no call succeeds by waiting for a lease. */
const LEASE = { leaseMs: 600_000 };
const CALL = { timeoutMs: 40_000 };

/** Calls `forget` before its write, and checks the write's effect. */
type Case = (node: Hedgerow, forget: () => Promise<void>) => Promise<void>;

function putOnce(options: Parameters<Hedgerow["put"]>[2]): Case {
  return async (node, forget) => {
    await node.put("other", "v", options);
    await forget();
    const { timestamp } = await node.put("k", "v", { ...options, ...CALL });
    expect(await node.get("k", { limit: -1 })).toMatchObject([{ timestamp }]);
  };
}

function conflict(directWrite: boolean): Case {
  return async (node, forget) => {
    await node.put("k", "v", { directWrite });
    await forget();
    await expectCode(node.put("k", "w", { directWrite, ifVersion: "", ...CALL }), "conflict");
  };
}

const CASES: Readonly<Record<string, Case>> = {
  "a put": putOnce({}),
  "a conditional put": putOnce({ ifVersion: "" }),
  "a direct put": putOnce({ directWrite: true }),
  "a noAppend put": putOnce({ noAppend: true }),
  "a direct noAppend put": putOnce({ noAppend: true, directWrite: true }),
  "a failed condition": conflict(false),
  "a direct put's failed condition": conflict(true),
  async "a lock and its release"(node, forget) {
    await (await node.lock("other").acquire()).release();
    await forget();
    const held = await node.lock("job", LEASE).acquire(CALL);
    await forget();
    await held.release();
    await node.lock("job").tryAcquire();
  },
  async "a client's lock and its release"(node, forget) {
    const client = connect(node.httpUrl ?? "", { logger: silentLogger });
    atEnd(() => client.close());
    await (await client.lock("other").acquire()).release();
    await forget();
    const held = await client.lock("job", LEASE).acquire(CALL);
    await forget();
    await held.release();
    await node.lock("job").tryAcquire();
  },
  async "a permit and its release"(node, forget) {
    const semaphore = node.semaphore("s", 1);
    await forget();
    const held = await semaphore.tryAcquire(CALL);
    await forget();
    await held.release();
    await semaphore.tryAcquire({ owner: "next" });
  },
};

/** Runs each case on a node of its own, all at once. */
async function runAll(server: PostgresServer, cases: readonly [string, Case][]): Promise<void> {
  const run = async ([name, write]: [string, Case], i: number) => {
    const firewall = await proxyBefore(server);
    const options = { lockTable: `locks${i}`, logTable: `log${i}`, http: "127.0.0.1:0" };
    const { node } = await startLeader(`${urlOf(firewall)}?pool_size=4`, options);
    await write(node, async () => {
      await untilStill(() => firewall.sent.length, IDLE_MS);
      firewall.forget();
    }).catch((cause: unknown) => {
      throw new Error(`${name} has failed`, { cause });
    });
    await node.stop();
  };
  await Promise.all(cases.map(run));
}

describeWithPostgres("a firewall has forgotten a node's idle connections", () => {
  test("each write takes effect once", async () => {
    await using server = await PostgresServer.start();
    await runAll(server, Object.entries(CASES));
  });

  test("if the server shows no activity, an unchecked write does not wait for its deadline", async () => {
    await using server = await PostgresServer.start({ track_activities: "off" });
    const lock: Case = async (node, forget) => {
      await (await node.lock("other").acquire()).release();
      await forget();
      await node.lock("job", LEASE).acquire(CALL);
    };
    await runAll(server, [["a lock", lock]]);
  });
});
