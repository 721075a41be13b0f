// What a client of `connect` does on a faulty network, and with wrong settings. Runs on Node and Bun.
import { createServer, request as forward, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout } from "node:timers/promises";
import type { ConnectOptions, connect } from "../../../src/client/index.ts";
import { TcpProxy } from "../tcp-proxy.ts";
import { aborted, fails, same, until } from "./assertions.ts";

export interface NetworkTargets {
  /** Two nodes of one cluster. */
  readonly urls: readonly string[];
  /** A node with TLS and tokens. */
  readonly secure: { readonly url: string; readonly ca: string; readonly token: string };
}

export interface NetworkWorld extends NetworkTargets {
  /** Returns a client that is closed after the case. */
  readonly connect: typeof connect;
  readonly name: string;
}

const NOBODY = "http://127.0.0.1:1";
const proxyTo = (url = "") => TcpProxy.before(new URL(url).host);

/** A server that speaks only HTTP/1.1. */
async function http1Server(listener: RequestListener) {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

export const NETWORK_CASES: Record<string, (world: NetworkWorld) => Promise<void>> = {
  async "a wrong option is refused with its fix"({ connect }) {
    const wrong: [string, unknown, unknown?][] = [
      ["addresses is undefined: give a URL", undefined],
      ["give one such as http://127.0.0.1:9090", "localhost:9090"],
      ['no option "address": there are addresses,', { address: NOBODY }],
      ['no option "tokken"', NOBODY, { tokken: "x" }],
      ["timeoutMs is a string: give a number", NOBODY, { timeoutMs: "5s" }],
      ["tls.ca is a string: give the text of a PEM file", NOBODY, { tls: { ca: "./ca.pem" } }],
      ["use https, or drop tls", NOBODY, { tls: { rejectUnauthorized: false } }],
    ];
    for (const [fix, ...given] of wrong)
      await fails(() => connect(...(given as [ConnectOptions])), "invalid_argument", fix);
  },

  async "a wrong address fails with the fix, also in a wait for a lock"({ connect, urls, name }) {
    const cluster = connect(NOBODY, { timeoutMs: 1_500 });
    await fails(() => cluster.put(name, "v"), "unavailable", "or correct the address");
    await fails(() => cluster.withLock(name, () => {}), "unavailable", "or correct the address");
    using other = await http1Server((_, response) => response.end("a web page"));
    await fails(
      () => connect(other.url).send("v"),
      "outcome_unknown",
      "name a node's http listener",
    );
    const withTls = connect(urls[0]?.replace("http:", "https:") ?? "");
    await fails(() => withTls.send("v"), "outcome_unknown", "with https if that has TLS");
    await connect([NOBODY, ...urls]).put(name, "v");
  },

  async "with TLS a client needs the authority and a token"({ connect, secure, name }) {
    const { url, ca, token } = secure;
    const untrusted = connect(url, { token, timeoutMs: 3_000 });
    await fails(() => untrusted.get(name), "unavailable", "give its authority as tls.ca");
    await fails(() => connect(url, { tls: { ca } }).get(name), "unauthenticated", "token");
    const stranger = connect(url, { tls: { ca }, token: "wrong" });
    await fails(() => stranger.lock(name).acquire(), "unauthenticated", "token");
    await connect(url, { tls: { ca }, token: async () => token }).put(name, "v");
  },

  async "behind a proxy without HTTP/2 calls and watches work"({ connect, urls, name }) {
    using proxy = await http1Server((request, response) => {
      const { method, headers } = request;
      const onward = forward(`${urls[0]}${request.url}`, { method, headers }, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
      );
      request.pipe(onward.on("error", () => response.destroy()));
      response.on("close", () => onward.destroy());
    });
    const cluster = connect(proxy.url);
    await cluster.withLock(name, (fence) => cluster.put(name, "v", { fence }));
    same((await cluster.mirror(name)).get(name)?.value, "v");
  },

  async "if its node goes, a client keeps its lock, permit, ephemeral key and watch"(world) {
    const { connect, urls, name } = world;
    await using proxy = await proxyTo(urls[0]);
    const cluster = connect([`http://${proxy.host}`, urls[1] ?? ""]);
    const held = await cluster.lock(name).acquire();
    const permit = await cluster.semaphore(name, 1).acquire();
    await cluster.put(`${name}/alive`, "v", { ephemeral: true });
    await cluster.put(name, "1");
    const watch = cluster.watch(name, { fromId: "" });
    same((await watch.next()).value.value, "1");
    const reply = proxy.loseReplyTo("the second");
    const put = cluster.put(name, "the second", { fence: held });
    await reply.passed;
    await proxy.refuse();
    const before = performance.now() + held.heldForMs;
    await put;
    await cluster.put(name, "3");
    same([(await watch.next()).value.value, (await watch.next()).value.value], ["the second", "3"]);
    await until("a renewal", () => performance.now() + held.heldForMs > before + 500);
    same([permit.signal.aborted, (await cluster.get(`${name}/alive`)).length], [false, 1]);
  },

  async "if a first wait breaks after the client's timeout, the wait continues"(world) {
    const { connect, urls, name } = world;
    await using proxy = await proxyTo(urls[0]);
    const held = await connect(urls[1] ?? "")
      .lock(name)
      .acquire();
    const reply = proxy.loseReplyTo(name);
    const cluster = connect(`http://${proxy.host}`, { timeoutMs: 500 });
    const breakWait = async () => {
      await reply.passed;
      await setTimeout(600);
      reply.cut();
      await setTimeout(600); // the node ends the broken wait
      await held.release();
    };
    await Promise.all([cluster.lock(name).acquire(), breakWait()]);
  },

  async "a message whose connection breaks is not sent again"({ connect, urls }) {
    await using proxy = await proxyTo(urls[0]);
    const cluster = connect([`http://${proxy.host}`, urls[1] ?? ""]);
    const reply = proxy.loseReplyTo("only once");
    reply.cut();
    await fails(() => cluster.send("only once"), "outcome_unknown");
  },

  async "a client that is cut off loses its lock before the next holder begins, and then waits again"(
    world,
  ) {
    const { connect, urls, name } = world;
    await using proxy = await proxyTo(urls[0]);
    const cluster = connect(`http://${proxy.host}`);
    const terms = { leaseMs: 3_000 };
    const tenures: { readonly signal: AbortSignal }[] = [];
    cluster.whileLocked(name, (held) => tenures.push(held), terms);
    const work = cluster.withLock(
      `${name}/work`,
      async ({ signal }) => {
        await until("the task", () => tenures.length > 0);
        proxy.blackHole();
        await aborted(signal);
      },
      terms,
    );
    await fails(() => work, "claim_lost", "not renewed in time");
    const seen = await connect(urls).withLock(
      name,
      () => tenures.map(({ signal }) => signal.aborted),
      terms,
    );
    same(seen.includes(false), false);
    proxy.heal();
    proxy.breakAll();
    await until("the task's next run", () => tenures.length > seen.length);
  },

  async "more waits than one connection carries delay no call"({ connect, urls, name }) {
    const [holder, cluster] = [connect(urls), connect(urls)];
    await cluster.put(name, "first");
    const watches = Array.from({ length: 300 }, () => cluster.watch(name, { fromId: "" }));
    await Promise.all(watches.map((watch) => watch.next()));
    await holder.lock(name).acquire();
    for (let i = 0; i < 300; i++)
      void cluster
        .lock(name)
        .acquire()
        .catch(() => {}); // `close` ends them
    await cluster.put(`${name}/large`, "x".repeat(2 ** 21));
    same((await cluster.get(`${name}/large`))[0]?.value.length, 2 ** 21);
  },
};
