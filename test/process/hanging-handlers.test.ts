// The operators' tools name a handler that hangs as the cause of a late alarm.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { keyState, silentLogger } from "../../src/index.ts";
import { ALARM_ROWS } from "../../src/actors/alarms/stored-alarm.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

const HOUR_MS = 3_600_000;

test("doctor and alarms tell an alarm behind a hanging handler from one without a handler", async () => {
  const hanging = Promise.withResolvers<void>();
  const begun = Promise.withResolvers<void>();
  const orders = keyState({
    initial: {},
    onMessage() {
      begun.resolve();
      return hanging.promise;
    },
    onAlarm() {},
  });
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: "127.0.0.1:0",
    shards: 7,
    statePrefixes: ["games/"],
    keyStates: { "orders/": orders },
    logger: silentLogger,
  });
  atEnd(() => hanging.resolve());
  const sender = new AbortController();
  const sent = node.sendToOwner("orders/1", "", { signal: sender.signal, timeoutMs: HOUR_MS });
  await begun.promise;
  sender.abort();
  await expect(sent).rejects.toMatchObject({ code: "canceled" });
  const alarm = JSON.stringify({ at: Date.now() - HOUR_MS });
  const put = ["orders/1", "games/7"].flatMap((key) => [
    { key, value: "{}" },
    { key: ALARM_ROWS + key, value: alarm },
  ]);
  await node.transaction({ put });

  const hangs =
    /1 late under orders\/, such as "orders\/1", since a handler of their key has not ended: /;
  const isMissing =
    /1 late under games\/, such as "games\/7", since their owner has no handler .*"games\/"/;
  const environment = { HEDGEROW_SERVER: node.httpUrl ?? "" };
  await until("alarms names both causes", async () => {
    const { stdout } = await cli(["alarms"], environment);
    return hangs.test(stdout) && isMissing.test(stdout);
  });
  // `doctor` waits only a second or two for a node, which a busy machine may exceed.
  const { stdout } = await until("doctor has the counts", async () => {
    const ran = await cli(["doctor"], environment);
    return / alarms +\d/.test(ran.stdout) ? ran : null;
  });
  const [games, ...others] = stdout.split("\n").filter((line) => /^FAIL +alarms/.test(line));
  expect([games, others]).toEqual([
    expect.stringMatching(isMissing),
    [expect.stringMatching(hangs)],
  ]);
});
