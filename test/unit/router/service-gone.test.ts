import { expect, test } from "bun:test";
import type { Peers } from "../../../src/rpc/port.ts";
import { atEnd, peers } from "../../kit/rpc/nodes.ts";
import { RoutedCluster } from "./cluster.ts";

const SERVICE = `
  const { port } = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: async (request) => new Response(process.env.NAME + " " + (await request.text())),
  });
  console.log(port);
`;

/** A service in its own process, which can be killed. */
async function serve(name: string) {
  const child = Bun.spawn([process.execPath, "-e", SERVICE], {
    env: { ...process.env, NAME: name },
    stdout: "pipe",
  });
  atEnd(() => child.kill("SIGKILL"));
  const { value = new Uint8Array() } = await child.stdout.getReader().read();
  return { child, port: Number(new TextDecoder().decode(value)) };
}

test("requests that reached no service wait until another node owns their key", async () => {
  const clients = peers();
  const isAccepted = Promise.withResolvers<void>();
  const serviceGone = Promise.withResolvers<void>();
  // The owner has accepted the request, but gets its head only after its service has gone.
  const slow: Pick<Peers, "stream"> = {
    async stream(address, kind, opening, input, options) {
      const late = (async function* () {
        await serviceGone.promise;
        yield* input as AsyncIterable<never>;
      })();
      const output = await clients.stream(address, kind, opening, late, options);
      isAccepted.resolve();
      return output;
    },
  };
  const cluster = new RoutedCluster();
  const dying = await serve("a");
  const a = await cluster.start(dying.port);
  await cluster.start((await serve("b")).port);
  const entry = await cluster.start((await serve("c")).port, { peers: slow });
  await cluster.settled();
  const headers = { "x-shard-key": cluster.keyOf(a) };
  const post = async (at: string) => {
    const response = await fetch(`http://${at}/`, { method: "POST", headers, body: "edit" });
    return `${response.status} ${await response.text()}`;
  };
  expect(await post(a.at)).toBe("200 a edit"); // leaves an open connection for the next request
  const accepted = post(entry.at);
  await isAccepted.promise;
  dying.child.kill("SIGKILL");
  await dying.child.exited;
  await Bun.sleep(50); // until the owner has seen that its kept connections are closed
  serviceGone.resolve();
  const others = [post(a.at), post(entry.at)];
  for (const response of await Promise.all([accepted, ...others])) {
    expect(response).toMatch(/^200 [bc] edit$/);
  }
});
