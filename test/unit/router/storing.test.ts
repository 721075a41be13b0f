import { expect, test } from "bun:test";
import { LOCAL, portOf, twoNodes } from "./cluster.ts";

const STORE_MS = 300;

/** Starts an application that keeps a WebSocket's messages in memory, and stores them after its end. */
function application(stored: string[]): number {
  const server = Bun.serve({
    ...LOCAL,
    fetch(request, server) {
      if (server.upgrade(request, { data: [] as string[] })) return undefined;
      return Response.json({ port: server.port, stored });
    },
    websocket: {
      data: [] as string[],
      message(socket, message) {
        socket.data.push(String(message));
        socket.send("received");
      },
      async close({ data }) {
        await Bun.sleep(STORE_MS);
        stored.push(...data);
      },
    },
  });
  return portOf(server);
}

for (const end of ["the move", "its client"] as const) {
  test(`a WebSocket ended by ${end}: the key's next owner finds its messages stored`, async () => {
    const stored: string[] = [];
    const next = application(stored);
    const { cluster, a, b } = await twoNodes(application(stored), next);
    const key = cluster.keyOf(a);
    const socket = new WebSocket(`ws://${b.at}/?x-shard-key=${encodeURIComponent(key)}`);
    const closed = new Promise<number>((resolve) => {
      socket.onclose = ({ code }) => resolve(code);
    });
    await new Promise((opened) => (socket.onopen = opened));
    const received = new Promise((resolve) => (socket.onmessage = resolve));
    socket.send("typed");
    await received;
    if (end === "its client") socket.close(1000);
    else void a.owners.stop();
    expect(await closed).toBe(end === "its client" ? 1000 : 1012);
    void a.owners.stop();
    const ask = async () => {
      const response = await fetch(`http://${b.at}/`, { headers: { "x-shard-key": key } });
      return (await response.json()) as { port: number; stored: string[] };
    };
    // The former owner responds until its stop takes effect.
    let answer = await ask();
    while (answer.port !== next) answer = await ask();
    expect(answer.stored).toEqual(["typed"]);
  });
}
