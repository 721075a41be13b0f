// The clients' long-lived work while PostgreSQL refuses the connections of their only node.
import { test } from "bun:test";
import { connect } from "../../src/client/node.ts";
import { PostgresProxy } from "../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import {
  LANGUAGES,
  PATIENCE_MS,
  versionValue,
  WATCHER_DRIVERS,
  WatcherProcess,
} from "../process/measured/watch-load/watcher-process.ts";
import { Cluster } from "../process/processes.ts";
import { postgresSettings } from "../process/stores.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";

/** Longer than the timeout of a node's read. */
const OUTAGE_MS = 11_000;

describeWithPostgres("a node whose password is refused for a while", () => {
  const commandOf = preparedDrivers(WATCHER_DRIVERS);

  test(
    "the watches and mirrors of all clients continue, and miss nothing",
    async () => {
      await using server = await PostgresServer.start();
      await using proxy = await PostgresProxy.listen(server);
      const store = postgresSettings(proxy.host);
      await using cluster = await Cluster.start({ nodes: 1, store });
      const node = await cluster.settled();
      await using writer = connect(node.url, { timeoutMs: PATIENCE_MS });
      await using stack = new AsyncDisposableStack();
      const drivers = LANGUAGES.map((each) =>
        stack.use(new WatcherProcess(commandOf(each), [node.url])),
      );
      const deliver = async (number: number): Promise<void> => {
        for (const key of ["watched/0", "mirrored/key"])
          await writer.put(key, versionValue(number));
        for (const driver of drivers) {
          await driver.untilReceived("sleeper", number);
          await driver.until("the mirror has the version", () => driver.mirror.number === number);
        }
      };
      await writer.put("mirrored/key", versionValue(0));
      for (const command of ["sleep watched/ 0 1", "wake", "mirror"])
        await Promise.all(drivers.map((driver) => driver.run(command)));
      await deliver(1);

      proxy.refusal = { state: "28P01", text: "password authentication failed" };
      proxy.switchTo(server);
      await Bun.sleep(OUTAGE_MS);
      proxy.refusal = null;
      await deliver(2);
    },
    5 * PATIENCE_MS,
  );
});
