// Clients that request much and read nothing. The replies that a real node keeps for them stay within the limits.
import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { connect } from "node:net";
import { join } from "node:path";
import { Cluster, freePlaces, type Node } from "./processes.ts";

const VERSION_BYTES = 1_000_000;
/**
 * Replies of one connection may take 32 MiB, and all together 128 MiB. The process may take more, since it copies a
 * reply once, and frees memory later.
 */
const ONE_CONNECTION_MB = 200;
const MANY_CONNECTIONS_MB = 1_000;

let cluster: Cluster;
let node: Node;
const clients: Bun.Subprocess<"ignore", "pipe", "inherit">[] = [];

beforeEach(async () => {
  cluster = await Cluster.start({ places: freePlaces(1, { grpc: true }), lease: "60s" });
  node = await cluster.settled();
  for (let i = 0; i < 6; i++) {
    const put = await node.put("bulk", "x".repeat(VERSION_BYTES), `version-${i}`);
    expect(put.ok).toBe(true);
  }
});

afterEach(async () => {
  for (const client of clients) client.kill("SIGKILL");
  await Promise.all(clients.splice(0).map(({ exited }) => exited));
  await cluster[Symbol.asyncDispose]();
});

type Protocol = "grpc" | "connect";

function ask(protocol: Protocol, calls: number, versions: number, how: "read" | "unread") {
  const script = join(import.meta.dir, "clients/bulk.mjs");
  const address = protocol === "grpc" ? node.grpc : new URL(node.url).host;
  const client = Bun.spawn(["node", script, address, protocol, `${calls}`, `${versions}`, how], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "inherit",
  });
  clients.push(client);
  return client;
}

/** Maximum growth of the node's memory in these seconds, in MB. */
async function growth(seconds: number, sinceMb: number): Promise<number> {
  let most = 0;
  const until = performance.now() + seconds * 1e3;
  while (performance.now() < until) {
    most = Math.max(most, node.memoryMb - sinceMb);
    await Bun.sleep(20);
  }
  return most;
}

describe.each(["grpc", "connect"] as const)("over %s", (protocol) => {
  test("100 unread replies of 6 MB take no more memory than one connection may have, and disturb no other client", async () => {
    const before = node.memoryMb;
    ask(protocol, 100, 6, "unread");
    expect(await growth(3, before)).toBeLessThan(ONE_CONNECTION_MB);
    // Less than the half minute after which the node disconnects the first client.
    const answer = await node.call("Get", { key: "bulk", limit: 6 }, 20_000);
    expect(answer).toHaveProperty("value.entries.length", 6);
  });

  test("a caller that reads gets all of 120 concurrent replies of 1 MB", async () => {
    const client = ask(protocol, 120, 1, "read");
    const { bytes, statuses } = JSON.parse(await new Response(client.stdout).text());
    expect(statuses).toEqual({ [protocol === "grpc" ? "0" : "200"]: 120 });
    expect(bytes).toBeGreaterThan(120 * VERSION_BYTES);
  });

  test("twelve clients that read nothing block no other client: they are disconnected while others wait", async () => {
    const before = node.memoryMb;
    for (let i = 0; i < 12; i++) ask(protocol, 100, 1, "unread");
    const most = growth(8, before);
    await Bun.sleep(1_500); // the replies reach the limit
    let answered = false;
    const giveUpAt = performance.now() + 60_000;
    while (!answered && performance.now() < giveUpAt) {
      const answer = await node.call("Get", { key: "bulk", limit: 1 }, 10_000);
      answered = answer.ok;
      if (!answer.ok) expect(answer.message).toMatch(/too many bytes of replies|timed out/);
    }
    expect(answered).toBe(true);
    expect(await most).toBeLessThan(MANY_CONNECTIONS_MB);
  });
});

test("over HTTP/1.1, replies on many connections share one limit", async () => {
  const before = node.memoryMb;
  const [host, port] = new URL(node.url).host.split(":");
  const body = '{"key": "bulk", "limit": -1}';
  const head = `POST /hedgerow.v1.HedgerowService/Get HTTP/1.1\r\nhost: ${host}\r\n`;
  const sockets = Array.from({ length: 150 }, () => {
    const socket = connect(Number(port), host);
    socket.on("error", () => {}); // the node may close the connection
    socket.pause();
    socket.write(`${head}content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n`);
    socket.write(body);
    return socket;
  });
  expect(await growth(3, before)).toBeLessThan(MANY_CONNECTIONS_MB);
  for (const socket of sockets) socket.destroy();
});

test("a connection that reads nothing for half a minute is closed", async () => {
  const client = ask("grpc", 400, 1, "unread");
  expect(await client.exited).toBe(0);
  expect(node.memoryMb).toBeLessThan(300);
});
