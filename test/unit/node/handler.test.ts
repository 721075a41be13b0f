import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Hono } from "hono";
import type { NodeHandler } from "../../../src/api/node.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { TestCluster } from "../../kit/rpc/cluster.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";

/** Starts an application's server, which has its own page at `/`. */
type Application = (port: number, node: () => NodeHandler | null) => Bun.Server<undefined>;

const withRoutes: Application = (port, node) => {
  const serveWith = (handler: NodeHandler | null) => ({
    ...(handler !== null && { [handler.route]: handler.fetch }),
    "/": () => new Response("the application"),
  });
  const options = { hostname: "127.0.0.1", port, idleTimeout: 120 };
  const server = Bun.serve({ ...options, routes: serveWith(node()) });
  return Object.assign(server, {
    mount: () => server.reload({ routes: serveWith(node()) }),
  });
};

const withHono: Application = (port, node) => {
  const app = new Hono<{ Bindings: Bun.Server<undefined> }>();
  app.get("/", (c) => c.text("the application"));
  app.all("/hedgerow/peer/*", (c) => node()?.fetch(c.req.raw, c.env) ?? c.text("early", 503));
  return Bun.serve({ hostname: "127.0.0.1", port, idleTimeout: 120, fetch: app.fetch });
};

/** Starts a node that is mounted on the application's server. */
async function mounted(application: Application, options: HedgerowOptions = {}): Promise<Hedgerow> {
  let handler: NodeHandler | null = null;
  const server = application(0, () => handler);
  atEnd(() => server.stop(true));
  const node = await start({
    store: "none",
    tls: "none",
    listen: false,
    address: `127.0.0.1:${server.port}`,
    onBroadcast: (data) => data,
    spillMemory: 1_000_000,
    spillDisk: 0,
    ...options,
  });
  handler = node.handler();
  (server as { mount?: () => void }).mount?.();
  return node;
}

const count = (node: Hedgerow) => node.members().length;

describe.each([
  ["routes of Bun.serve", withRoutes],
  ["a Hono app", withHono],
] as const)("mounted on %s", (_, application) => {
  test("two nodes form a cluster on the application's own servers", async () => {
    const [a, b] = await Promise.all([mounted(application), mounted(application)]);
    await b.join([a.address]);
    await until("both know both", () => count(a) === 2 && count(b) === 2);
    const replies = await a.broadcast("hello");
    const texts = replies.map((reply) => "data" in reply && Buffer.from(reply.data).toString());
    expect(texts).toEqual(["hello", "hello"]);
    const home = await fetch(`http://${a.address}/`);
    expect(await home.text()).toBe("the application");
    const deliver = `http://${a.address}/hedgerow/peer/hedgerow.v1.PeerService/Deliver`;
    const headers = { "content-type": "application/proto" };
    const foreign = await fetch(deliver, { method: "POST", headers });
    expect(foreign.status).toBe(400);
    expect(await foreign.json()).toMatchObject({ code: "failed_precondition" });
    // A node with a port of its own is a member like any other.
    const ownPort = { store: "none", tls: "none", address: "127.0.0.1:0" } as const;
    const own = await start({ ...ownPort, join: [b.address] });
    await until("all know all", () => [a, b, own].every((node) => count(node) === 3));
    // Streams also work: they carry the records that do not fit into this node's memory.
    const spilled = a.spill("records");
    const records = Array.from({ length: 2_600 }, (_, i) => `${i}`.padEnd(500));
    await spilled.writer().appendAll(records);
    expect(spilled.stats().tiers.remoteMemory.records).toBeGreaterThan(0);
    let read = 0;
    for await (const record of spilled.reader()) {
      expect(Buffer.from(record).toString()).toBe(records[read++] as string);
    }
    expect(read).toBe(records.length);
    await spilled.close();
    await b.stop();
    await until("the node is gone", () => count(a) === 2);
    const stopped = await b.handler().fetch(new Request(`http://${b.address}/hedgerow/peer/x`));
    expect(stopped.status).toBe(503);
  });
});

test("with a store, mounted nodes elect a leader and put through it", async () => {
  const folder = await temporaryFolder();
  const options = { store: `sqlite:${join(folder, "x.db")}`, ...STALL_PROOF };
  const [a, b] = await Promise.all([mounted(withRoutes, options), mounted(withHono, options)]);
  await until("both know a leader", () => a.leader !== null && b.leader === a.leader);
  await Promise.all([a.put("k", "1"), b.put("l", "2")]);
  expect((await a.get("l"))[0]?.value).toBe("2");
});

test("with TLS the application's server shows the certificates, and checks those of others", async () => {
  const folder = await temporaryFolder();
  const cluster = new TestCluster();
  const startMember = async (name: string) => {
    const { cert, key, ca } = cluster.member(name);
    const files = { cert: join(folder, `${name}.crt`), key: join(folder, `${name}.key`) };
    await Promise.all([
      Bun.write(files.cert, cert),
      Bun.write(files.key, key),
      Bun.write(join(folder, "ca"), ca.join("\n")),
    ]);
    const tls = { cert, key, ca: [...ca], requestCert: true, rejectUnauthorized: true };
    const application: Application = (port, node) =>
      Bun.serve({
        hostname: "127.0.0.1",
        port,
        tls,
        http2: true,
        fetch: (request, server) =>
          node()?.fetch(request, server) ?? new Response("early", { status: 503 }),
      });
    return mounted(application, { tls: { ...files, ca: join(folder, "ca") } });
  };
  const [a, b] = await Promise.all([startMember("a"), startMember("b")]);
  await b.join([a.address]);
  await until("both know both", () => count(a) === 2 && count(b) === 2);
  const outsider = fetch(`https://${a.address}/`, { tls: { rejectUnauthorized: false } });
  expect(await failureOf(outsider)).toBeInstanceOf(Error);
});
