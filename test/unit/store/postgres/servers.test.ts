import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import type { ServerHistory, Store } from "../../../../src/store/ports.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { append } from "../../../kit/append.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry } from "../../../contract/world.ts";
import { PostgresProxy } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { openTables } from "./kit.ts";

const connect = (...servers: { readonly host: string }[]) => openTables("server", ...servers);

/** Whether a node concludes from another node's server names that they use different databases. */
async function isOther(store: Store, other: Store): Promise<boolean> {
  const [own, { text }] = [store.servers as ServerHistory, other.servers as ServerHistory];
  await own.verify(text);
  return own.isOther(text);
}

/** The verdicts on a request from the second node to the first, and on its reply. */
async function compare(first: Store, second: Store): Promise<boolean[]> {
  return [await isOther(first, second), await isOther(second, first)];
}

describeWithPostgres("which PostgreSQL server nodes use", () => {
  test("a copy is another database, and a restart is not", async () => {
    await using original = await PostgresServer.start();
    const first = await connect(original);
    const second = await connect(original);
    const identity = await first.identity();
    await using copy = await PostgresServer.copy(original);
    const onCopy = await connect(copy);
    expect(await onCopy.identity()).toBe(identity);
    expect(await compare(first, second)).toEqual([false, false]);
    expect(await compare(first, onCopy)).toEqual([true, true]);
    await original.stop();
    await original.restart();
    const started = await connect(original);
    expect(await compare(first, started)).toEqual([false, false]);
    expect(await compare(second, first)).toEqual([false, false]);
  });

  test("once a peer has left a primary for its promoted replica, the node leaves it, too", async () => {
    await using primary = await PostgresServer.start();
    await using replica = await PostgresServer.replica(primary);
    const relay = await TcpProxy.before(primary.host);
    const peer = await connect(relay, replica);
    const node = await connect(primary, replica);
    const lone = await connect(primary);
    await replica.promote();
    await peer.ping();
    await append(node.log, [entry("k", "old", "v")]);
    await relay[Symbol.asyncDispose](); // the peer alone cannot reach the former primary
    await peer.ping();
    for (const store of [node, lone]) expect(await isOther(store, peer)).toBe(false);
    await append(node.log, [entry("k", "new", "v")]);
    expect(await peer.log.read("k", -1)).toMatchObject([{ id: "new" }]);
    const refused = await expectCode(lone.ping({ timeoutMs: 3_000 }), "unavailable");
    expect(refused.message).toContain("was the primary before a replica was promoted");
  });

  test("a node whose address changes to a copy, and a node that stays, both see two databases", async () => {
    await using original = await PostgresServer.start();
    await using address = await PostgresProxy.listen(original);
    const [stays, moves] = [await connect(original), await connect(address)];
    await using copy = await PostgresServer.copy(original);
    address.switchTo(copy);
    await moves.ping();
    expect(await compare(stays, moves)).toEqual([true, true]);
  });

  test("a node that finds the tables later on its search_path ends no lock of the others", async () => {
    await using server = await PostgresServer.start();
    const holder = await connect(server);
    await holder.identity();
    const takeover = {
      name: "lock",
      writer: "holder",
      expectedToken: null,
      minAgeMs: 0,
      leaseMs: 60_000,
    };
    const { token } = (await holder.lock.acquire(takeover)) as { token: number };
    await server.sql("CREATE SCHEMA app");
    const joining = await openPostgres({
      url: `${server.url}?search_path=app,public`,
      lockTable: "server_locks",
      logTable: "server_log",
      runtime: systemRuntime(),
    });
    atEnd(() => joining.close());
    await joining.identity();
    expect(await holder.lock.renew("lock", token)).toBe("renewed");
    expect(joining.servers?.basicIdentity).toBe(holder.servers?.basicIdentity);
  });
});
