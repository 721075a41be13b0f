import { expect } from "bun:test";
import { connect } from "node:tls";
import { TestCluster } from "../../kit/rpc/cluster.ts";
import { addressOf, bytes, deliver, echo, listen, peers } from "../../kit/rpc/nodes.ts";
import { chunksOf } from "../kit/bytes.ts";
import { RealNode } from "../kit/real-node.ts";
import { test } from "../kit/rounds.ts";
import { attack, hostile, PATIENCE_MS, sendHostile } from "../kit/sockets.ts";

const cluster = new TestCluster();

for (const isSecure of [false, true]) {
  test(`the peer listener ${isSecure ? "with" : "without"} TLS continues to serve, whatever arrives at its socket`, async () => {
    const [server, client] = isSecure ? [cluster.member("server"), cluster.member("client")] : [];
    const listener = listen({ routes: [echo], tls: server ?? null });
    await attack(15, (prng) => sendHostile(prng, listener.port));
    if (client !== undefined) {
      const { key, cert, ca } = client;
      const options = { port: listener.port, host: "127.0.0.1", key, cert, ca: [...ca] };
      await attack(8, async (prng) => {
        const ended = Promise.withResolvers<void>();
        const ALPNProtocols = prng.pick([["h2"], ["http/1.1"], ["h2", "http/1.1"]]);
        const socket = connect({ ...options, servername: "hedgerow", ALPNProtocols }, () => {
          for (const chunk of chunksOf(prng, hostile(prng))) socket.write(chunk);
          setTimeout(() => socket.destroy(), prng.int(PATIENCE_MS));
        });
        socket.on("error", () => ended.resolve()).on("close", () => ended.resolve());
        socket.resume();
        await ended.promise;
      });
    }
    const clients = peers({ tls: () => client ?? null });
    const { data } = await clients.unary(addressOf(listener), deliver, { data: bytes("after") });
    expect(data).toEqual(bytes("after"));
  });
}

test("a node's HTTP listener continues to serve, whatever arrives at its socket", async () => {
  await using real = await RealNode.start();
  const port = Number(real.http.address.split(":").at(-1));
  await attack(15, (prng) => sendHostile(prng, port));
  const request = { method: "POST", body: "key value" };
  const response = await fetch(`http://${real.http.address}/put`, request);
  expect(await response.text()).toContain("key=key, value=value");
  expect(real.logger.lines.filter((line) => line.startsWith("handler failed"))).toEqual([]);
});
