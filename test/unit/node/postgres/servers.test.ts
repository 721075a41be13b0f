import { expect, test } from "bun:test";
import { atEnd } from "../../../kit/at-end.ts";
import { Process, testFolder } from "../../../kit/cli/process-kit.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { PostgresProxy } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { restoreDump } from "../../../kit/postgres/services.ts";
import { until } from "../../../kit/wait.ts";
import { SHORT_LEASE, startLeader, startNode, untilOneCluster, urlOf } from "./kit.ts";

const testWithPgBouncer = test.skipIf(!hasPgBouncer);

async function hasVersion(server: PostgresServer, id: string): Promise<boolean> {
  return (await server.sql("SELECT FROM logtable WHERE id = $1", [id])).length === 1;
}

describeWithPostgres("nodes whose PostgreSQL servers have the same identity", () => {
  test.each(["pass", "drop"] as const)(
    "a node on a copy, whose lock names the original's leader, forms a cluster of its own (unknown parameters: %s)",
    async (unknown) => {
      await using original = await PostgresServer.start();
      await using before = await PostgresProxy.listen(original, unknown);
      const { node } = await startLeader(urlOf(before), SHORT_LEASE);
      await using copy = await PostgresServer.copy(original);
      await using beforeCopy = await PostgresProxy.listen(copy, unknown);
      const { node: onCopy, log } = await startNode(urlOf(beforeCopy), SHORT_LEASE);
      const ids = [(await onCopy.put("k", "copy")).id, (await node.put("k", "original")).id];
      expect(await Promise.all(ids.map((id) => hasVersion(copy, id)))).toEqual([true, false]);
      expect(await Promise.all(ids.map((id) => hasVersion(original, id)))).toEqual([false, true]);
      await until("both nodes lead", () => node.isLeader && onCopy.isLeader); // the puts needed no leader
      expect([node, onCopy].map((each) => each.members().length)).toEqual([1, 1]);
      expect(log()).toContain("as in a copied database");
    },
  );

  testWithPgBouncer(
    "when the leader's pooler changes to a copy, the others' puts stay in the original",
    async () => {
      await using original = await PostgresServer.start();
      await using pooler = await PgBouncer.start(original);
      const { node: leader } = await startLeader(urlOf(pooler), SHORT_LEASE);
      const { node: other } = await startNode(urlOf(original), SHORT_LEASE);
      await untilOneCluster(leader, other);
      await using copy = await PostgresServer.copy(original);
      pooler.switchTo(copy);
      await until("the other node leads", async () => {
        const { id } = await other.put("k", "v");
        expect(await hasVersion(original, id)).toBe(true);
        return other.isLeader;
      });
      expect(await hasVersion(copy, (await leader.put("k", "v")).id)).toBe(true);
    },
  );

  testWithPgBouncer(
    "behind a pooler, a restart and a promotion keep the cluster together",
    async () => {
      await using primary = await PostgresServer.start();
      await using pooler = await PgBouncer.start(primary, {
        settings: { server_login_retry: "0.1" },
      });
      const { node: first } = await startLeader(urlOf(pooler), SHORT_LEASE);
      await primary.stop();
      await primary.restart();
      const { node: second } = await startNode(urlOf(pooler), SHORT_LEASE);
      await untilOneCluster(first, second);
      await using replica = await PostgresServer.replica(primary);
      await replica.promote();
      pooler.switchTo(replica);
      const { node: third } = await startNode(urlOf(replica), SHORT_LEASE);
      await untilOneCluster(first, second, third);
      for (const node of [first, second, third]) {
        expect(await hasVersion(replica, (await node.put("k", "v")).id)).toBe(true);
      }
    },
  );

  test("all nodes follow the first that leaves the former primary for the promoted replica", async () => {
    await using primary = await PostgresServer.start();
    await using replica = await PostgresServer.replica(primary);
    const relay = await TcpProxy.before(primary.host);
    const { node: leader } = await startLeader(urlOf([primary, replica]), {
      ...SHORT_LEASE,
      tls: "none",
    });
    const { node: other } = await startNode(urlOf([relay, replica]), {
      ...SHORT_LEASE,
      tls: "none",
    });
    await untilOneCluster(leader, other);
    await replica.promote();
    await relay[Symbol.asyncDispose](); // the other node alone cannot reach the former primary
    const isWritten = async () => hasVersion(replica, (await leader.put("k", "v")).id);
    await until("a put reaches the new primary", isWritten);
    await untilOneCluster(leader, other);
  });
});

describeWithPostgres("another PostgreSQL database at the same address", () => {
  test("after a promotion, a restored dump ends the node, and its claims end with a new node", async () => {
    await using primary = await PostgresServer.start();
    await using promoted = await PostgresServer.replica(primary);
    await promoted.promote();
    await using address = await PostgresProxy.listen(promoted);
    const { node, fatal } = await startLeader(urlOf(address), SHORT_LEASE);
    await node.put("k", "v");
    await using restored = await PostgresServer.start();
    await restoreDump(promoted, restored);
    address.switchTo(restored);
    await until("the node ends", () => fatal.length > 0);
    expect(fatal[0]?.message).toMatch(/is another database than before.*: restart this node/);
    expect(node.running).toBe(false);
    const { node: next } = await startLeader(urlOf(address), SHORT_LEASE);
    expect(await next.get("k")).toMatchObject([{ value: "v" }]);
  });

  testWithPgBouncer(
    "behind a pooler's open connections, no claim acts on a restored dump",
    async () => {
      await using blue = await PostgresServer.start();
      await using pooler = await PgBouncer.start(blue);
      const { node, fatal } = await startLeader(urlOf(pooler));
      const fence = await node.lock("job").acquire();
      await using green = await PostgresServer.start();
      await restoreDump(blue, green);
      pooler.switchTo(green);
      const putFails = () =>
        node.put("k", "v", { fence }).then(
          () => false,
          () => true,
        );
      await until("a put fails", putFails);
      await until("the node ends", () => fatal.length > 0);
      expect(fatal[0]?.message).toContain("is another database than before");
      const { node: next, log } = await startNode(urlOf(pooler));
      expect(log()).toContain("the tables come from another database");
      const late = next.put("k", "v", { fence, directWrite: true });
      await expect(late).rejects.toMatchObject({ code: "fenced" });
      expect(await green.sql("SELECT FROM logtable WHERE key = 'k'")).toHaveLength(0);
    },
  );

  test("when its tables are restored into the same database, serve ends with the reason", async () => {
    await using server = await PostgresServer.start();
    const addresses = ["--http-addr", "127.0.0.1:0", "--peer-addr", "127.0.0.1:0"];
    const serve = new Process(["serve", "--store", server.url, ...addresses], await testFolder());
    atEnd(() => serve.child.kill("SIGKILL"));
    await until("it serves", () => serve.stderr.includes("serving"));
    await restoreDump(server, server);
    expect(await serve.ended()).toBe(1);
    expect(serve.stderr).toContain("is another database than before");
  });
});
