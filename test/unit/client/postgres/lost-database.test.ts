// Watches of keys at a node that loses its database, while another node keeps it.
import { expect, test } from "bun:test";
import type { LogEntry } from "../../../../src/api/keys.ts";
import { connect } from "../../../../src/client/node.ts";
import { silentLogger as logger } from "../../../../src/observe/logger.ts";
import { SuiteCluster } from "../../../kit/cluster-suite/suite-cluster.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { until } from "../../../kit/wait.ts";
import { TcpBalancer } from "../../../process/tcp-balancer.ts";

/** A list that gets the watch's values, and then its error. */
function collect(watch: AsyncIterable<LogEntry>): string[] {
  const values: string[] = [];
  Array.fromAsync(watch, ({ value }) => values.push(value)).catch((error: unknown) =>
    values.push(String(error)),
  );
  return values;
}

describeWithPostgres("a node that loses its database", () => {
  test("the watches of its clients move to another node, and its own watches wait", async () => {
    await using server = await PostgresServer.start();
    await using path = await TcpProxy.before(server.host);
    await using cluster = await SuiteCluster.start({ store: server.url });
    const cutOff = await cluster.add({ store: server.url.replace(server.host, path.host) });
    const addresses = cluster.urls.toReversed();
    await using writer = connect({ addresses: cluster.urls, logger, timeoutMs: 60_000 });
    await using withFeed = connect({ addresses, logger });
    await using withStreams = connect({ addresses, logger, shareRequests: false });
    await using service = await TcpBalancer.start(addresses.map((url) => new URL(url).host));
    await using withOneAddress = connect({ addresses: service.url, logger });
    await using subscriber = connect({ addresses, logger });
    await using messages = await subscriber.subscribe("t");
    await using otherService = await TcpBalancer.start(addresses.map((url) => new URL(url).host));
    await using subscriberWithOneAddress = connect({ addresses: otherService.url, logger });
    await using otherMessages = await subscriberWithOneAddress.subscribe("t");
    const { version } = await writer.put("k", "1");
    const clients = [withFeed, withStreams, withOneAddress, subscriber, subscriberWithOneAddress];
    const moving = clients.map((client) => collect(client.watch("k", { fromId: "" })));
    await until("each watch runs", () => moving.every(({ length }) => length === 1));
    expect(cutOff.core.log.stats.watching).toBe(clients.length);

    await path.refuse();
    const waiting = collect(cutOff.watch("k", { fromId: version }));
    const current = collect(cutOff.watch("k", { initial: true }));
    await writer.put("k", "2");
    await expect(cutOff.get("k", { timeoutMs: 2_000 })).rejects.toThrow(/the database|postgres:/);
    await until("each watch has moved", () => moving.every(({ length }) => length > 1));
    expect(moving).toEqual(clients.map(() => ["1", "2"]));
    expect(cutOff.core.feeds.count().items).toBe(2);
    await messages.close();
    await otherMessages.close();

    await path.accept();
    await until("the node's watches have started", () => waiting.length > 0 && current.length > 0);
    expect([waiting, current]).toEqual([["2"], ["2"]]);
  });
});
