import { expect, test } from "bun:test";
import { connect } from "node:tls";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import type { Finding } from "../../../../src/observe/finding.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { expectCode } from "../../../kit/errors.ts";
import * as lines from "../../../kit/hedge/lines.ts";
import { mixedCluster, textOf, untilMembers } from "../../../kit/hedge/mixed-cluster.ts";
import { freePort } from "../../../kit/ports.ts";
import { GO_LEASE_MS } from "../../../kit/spanner/go-kit.ts";
import { describeWithEmulator } from "../../../kit/spanner/rule.ts";
import { cliOn } from "../../../kit/spanner/with-host.ts";
import { until } from "../../../kit/wait.ts";

const { ask, base64, fromBase64, putLine, replay } = lines;

/** Replies by node. */
async function broadcast(node: Hedgerow, message: string): Promise<Record<string, string>> {
  const replies = await node.broadcast(message);
  return Object.fromEntries(
    replies.map((reply) => [
      reply.node,
      "error" in reply ? reply.error.message : textOf(reply.data),
    ]),
  );
}

const repliesOf = (message: string, ...nodes: { readonly address: string }[]) =>
  Object.fromEntries(nodes.map(({ address }) => [address, `broadcast ${address} ${message}`]));

describeWithEmulator("a cluster with nodes of hedge", () => {
  test.each(["the stand-in", "a Hedgerow node"])("%s responds as hedge does", async (kind) => {
    const { startGo, startGoLeader, startOwn } = await mixedCluster();
    const isGo = kind === "the stand-in";
    const { address: leader } = isGo ? await startGoLeader() : await startOwn();
    const asLeader = lines.leaderExchanges(leader, startGo().address, startGo().address);
    expect(await replay(leader, asLeader)).toEqual(asLeader);
    const { address: follower } = isGo ? startGo() : await startOwn();
    const asFollower = lines.followerExchanges(follower, leader);
    expect(await replay(follower, asFollower)).toEqual(asFollower);
  });

  test("while a Go node leads, nodes are ready, and puts and messages reach both kinds", async () => {
    const { startGo, startGoLeader, startOwn } = await mixedCluster();
    const [leader, go] = [await startGoLeader(), startGo()];
    await go.heartbeat();
    const [a, b] = [await startOwn(), await startOwn()];
    const passive = await startOwn({ passive: true });
    await untilMembers(a, [leader, go, a, b, passive]);
    await untilMembers(passive, [leader, go, a, b, passive]);
    expect(a.members().find(({ address }) => address === go.address)).toMatchObject({
      release: "hedge",
      state: "viewer",
    });
    expect(a.status()).toMatchObject({ leader: leader.address });
    expect(a.status().goLeader).toBeUndefined();
    await go.heartbeat();
    expect(go.members).toEqual(new Set([leader, go, a, b].map(({ address }) => address)));

    await a.put("k", "1");
    await b.put("k", "2", { noAppend: true });
    expect((await go.log.get("k", -1)).map(({ value }) => value)).toEqual(["2", "1"]);
    expect(textOf(await a.send("hello"))).toBe(`send ${leader.address} hello`);
    expect(await a.send("empty")).toHaveLength(0);
    expect((await expectCode(a.send("fail"), "handler_failed")).message).toBe("handler failed");
    expect(await broadcast(a, "all")).toEqual(repliesOf("all", leader, go, a, b));
    expect((await broadcast(passive, "fail"))[go.address]).toBe("handler failed");
  });

  test("while a Go node leads, calls that hedge lacks work without it or fail with not_supported", async () => {
    const { startGoLeader, startOwn } = await mixedCluster();
    const leader = await startGoLeader();
    const node = await startOwn({
      shards: 7,
      onKey: () => "owned",
      onStreamBroadcast: (messages) => messages,
    });
    await untilMembers(node, [leader, node]);
    const error = await expectCode(node.streamToLeader(["a"]).next(), "not_supported");
    expect(error.message).toContain(leader.address);
    await expectCode(node.stepDown(), "not_supported");
    await expectCode(node.delete("k"), "not_supported");
    const streamed = await Array.fromAsync(node.streamBroadcast(["a"]));
    expect(streamed).toEqual([{ node: node.address, data: new TextEncoder().encode("a") }]);
    expect(textOf(await node.sendToOwner("k", ""))).toBe("owned");
    expect(node.sharder.size()).toBe(1);

    const lock = await node.lock("job").acquire();
    const fence = { name: "job", token: lock.token };
    const { version } = await node.put("k", "1", { fence, ifVersion: "" });
    await expectCode(node.put("k", "2", { ifVersion: "" }), "conflict");
    await lock.release();
    await using _ = await node.lock("job").acquire();
    await expectCode(node.put("k", "3", { fence, ifVersion: version }), "fenced");
  });

  test("while a running Go leader is late with its renewal, puts and messages succeed", async () => {
    const { startGoLeader, startOwn } = await mixedCluster(GO_LEASE_MS);
    const leader = await startGoLeader();
    const node = await startOwn({ passive: true });
    await untilMembers(node, [leader, node]);
    await leader.resign();
    const isReady = () =>
      node.ready().then(
        () => true,
        () => false,
      );
    await until("its lease has expired", async () => !(await isReady()));
    await node.put("k", "v");
    expect(textOf(await node.send("late"))).toBe(`send ${leader.address} late`);
  });

  test("a Go node that crashes at the address of a stopped node has an error as its reply to a broadcast", async () => {
    const { startGo, startGoLeader, startOwn } = await mixedCluster();
    const leader = await startGoLeader();
    const [sender, stopped] = [await startOwn(), await startOwn()];
    await untilMembers(sender, [leader, sender, stopped]);
    await stopped.stop();
    await untilMembers(sender, [leader, sender]);
    const go = startGo(stopped.address);
    await go.heartbeat();
    await untilMembers(sender, [leader, sender, go]);
    await go[Symbol.asyncDispose]();
    const replies = await sender.broadcast("x", { onlySendTo: [go.address] });
    expect(replies).toMatchObject([{ node: go.address, error: { code: "unavailable" } }]);
  });

  test("while a Hedgerow node leads, Go nodes join, put and send, and leave the list when they stop", async () => {
    const { startGo, startOwn } = await mixedCluster();
    const changes: string[] = [];
    const leader = await startOwn();
    const follower = await startOwn({
      onMembersChanged: ({ joined, left }) => {
        changes.push(...joined.map((m) => `+${m.address}`), ...left.map((m) => `-${m.address}`));
      },
    });
    const [first, second] = [startGo(), startGo()];
    await first.heartbeat();
    await second.heartbeat();
    await until("the leader has sent its list", () => first.members.size === 4);
    await untilMembers(follower, [leader, follower, first, second]);
    expect(await broadcast(follower, "x")).toEqual(repliesOf("x", leader, follower, first, second));
    expect(await first.askLeader(putLine("k", "ä"))).toBe("ACK");
    expect((await follower.get("k")).map(({ value }) => value)).toEqual(["ä"]);

    await second[Symbol.asyncDispose]();
    await untilMembers(follower, [leader, follower, first]);
    await follower.stop();
    await until("the Go node knows", () => first.members.size === 2);
    await untilMembers(leader, [leader, first]);
    expect(changes.filter((change) => change.endsWith(second.address))).toEqual([
      `+${second.address}`,
      `-${second.address}`,
    ]);
  });

  test("while a Hedgerow node leads, a Go node puts keys and values beyond the limits of other stores", async () => {
    const { startOwn } = await mixedCluster();
    const leader = await startOwn({ lease: 30_000 });
    const [key, value] = ["k".repeat(6_000), "v".repeat(2_500_000)];
    expect(await ask(leader.address, putLine(key, value))).toBe("ACK");
    expect((await leader.get(key))[0]?.value === value).toBe(true);
  });

  test("a put of a reserved key is refused, and a caller of Hedgerow's protocol needs a certificate", async () => {
    const { sql, startOwn } = await mixedCluster();
    const { address } = await startOwn();
    const count = async () => (await sql.query("select count(*) from logtable"))[0];
    const before = await count();
    for (const key of ["__hedgerow/ca", "__hedge/semaphore/s", "__caller=a:1"]) {
      for (const flag of ["", "noappend"]) {
        const response = await ask(address, putLine(key, "v", flag));
        expect(fromBase64(response?.slice("ACK ".length) ?? "")).toContain("Hedgerow's own");
      }
    }
    expect(await count()).toEqual(before);

    const request = "POST /hedgerow/peer/x HTTP/1.1\r\nhost: a\r\ncontent-length: 0\r\n\r\n";
    expect(await ask(address, request)).toBeNull();
    const port = Number(address.split(":")[1]);
    const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
    let received = "";
    socket.on("data", (data) => (received += data)).on("error", () => {});
    socket.write(request);
    await until("the connection is closed", () => socket.closed);
    expect(received).toBe("");
  });

  test("with plain text between nodes, both protocols share the port", async () => {
    const { startOwn } = await mixedCluster();
    const [leader, follower] = [await startOwn({ tls: "none" }), await startOwn({ tls: "none" })];
    const large = "x".repeat(3_000_000);
    expect(textOf(await follower.send(large))).toBe(`send ${leader.address} ${large}`);
    const response = await ask(leader.address, `SND ${base64(large)}`);
    expect(response === `ACK ${base64(`send ${leader.address} ${large}`)}`).toBe(true);
    const refusal = await ask(leader.address, `SND ${base64(large + large)}`);
    expect(fromBase64(refusal ?? "")).toContain("the limit is 4194304");
  });

  test("the log and doctor say that the protocol is open, and doctor and the demo accept a Go leader", async () => {
    const { database, startGoLeader, startOwn } = await mixedCluster();
    const leader = await startGoLeader();
    const warnings: string[] = [];
    const http = `127.0.0.1:${freePort()}`;
    const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
    const node = await startOwn({ http, logger });
    await untilMembers(node, [leader, node]);
    const { code, stdout } = await cliOn(database.host, "doctor", "--json", "--http-addr", http);
    const findings = JSON.parse(stdout) as Finding[];
    expect({ code, failed: findings.filter(({ ok }) => !ok) }).toEqual({ code: 0, failed: [] });
    const problem = "has no encryption and does not check who calls";
    expect(findings.find(({ check }) => check === "hedge peers")?.says).toContain(problem);
    expect(warnings).toEqual([expect.stringContaining(problem)]);
    expect(await (await fetch(`http://${http}/readyz`)).text()).toBe("ok\n");
    expect(await (await fetch(`http://${http}/sos`)).text()).toBe("OK\n");
  });

  test("a peer port that is in use ends the start, and a stop frees the port", async () => {
    const { startOwn } = await mixedCluster();
    const first = await startOwn();
    const { address } = first;
    expect((await expectCode(startOwn({ address }), "unavailable")).message).toContain("is in use");
    await first.stop();
    expect(await ask(address, "HEY")).toBeNull();
    await startOwn({ address });
  });

  test("without the option the peer port does not respond to hedge", async () => {
    const { startOwn } = await mixedCluster();
    const { address } = await startOwn({ hedgePeers: false });
    expect(await ask(address, `HEY ${address}`)).toBeNull();
  });
});
