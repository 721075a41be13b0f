// Calls that a client may not retry, at a node that stops.
import { expect, test } from "bun:test";
import { ConnectError } from "@connectrpc/connect";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { appFor } from "../../kit/http/serve-node.ts";
import { startServedCluster } from "../../kit/http/served-cluster.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "./client-listeners.ts";

test.each(PROTOCOLS)(
  "%s: a send and a broadcast in progress at a stop get their replies",
  async (protocol) => {
    const reply = Promise.withResolvers<string>();
    let handlers = 0;
    const handle = (): Promise<string> => {
      handlers++;
      return reply.promise;
    };
    await using cluster = await startServedCluster({ onSend: handle, onBroadcast: handle });
    const { node, listeners } = cluster.follower;
    await until("the follower knows both", () => node.members().length === 2);
    const client = listeners.client(protocol);
    const calls = Promise.all([client.send({}), Array.fromAsync(client.broadcast({}))]);
    await until("all handlers run", () => handlers === 3);

    const drained = Promise.all([listeners.http.drain(), listeners.grpc.drain()]);
    reply.resolve("done");
    const [sent, replies] = await calls;
    expect(Buffer.from(sent.data).toString()).toBe("done");
    expect(replies.map(({ outcome }) => outcome.case)).toEqual(["data", "data"]);
    await drained;
  },
);

test.each(["Connect", "gRPC-Web"] as const)(
  "%s: a send and a broadcast that arrive after the stop are refused as not done",
  async (protocol) => {
    await using listeners = await ClientListeners.open(fakeNode());
    const stopped = appFor(fakeNode());
    stopped.stop();
    listeners.http.serve(stopped);
    const client = listeners.client(protocol);
    const errors = await Promise.all(
      [client.send({}), Array.fromAsync(client.broadcast({}))].map(failureOf),
    );
    expect(errors.map((error) => fromConnectError(ConnectError.from(error)).code)).toEqual([
      "unavailable",
      "unavailable",
    ]);
  },
);
