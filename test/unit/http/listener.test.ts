import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { HedgerowError } from "../../../src/errors.ts";
import { HttpListener } from "../../../src/http/listener.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { failureOf } from "../../kit/wait.ts";

const clock = systemClock();
const listen = (address = "127.0.0.1:0") => new HttpListener({ address, clock });
const answering = (fetch: () => Response | Promise<Response>) => ({ fetch, stop() {} });

function thrownBy(run: () => unknown): HedgerowError {
  try {
    run();
  } catch (error) {
    if (error instanceof HedgerowError) return error;
  }
  throw new Error("no HedgerowError was thrown");
}

test("until the node has started, the listener is alive but not ready", async () => {
  const listener = listen();
  const url = `http://${listener.address}/`;
  expect((await fetch(`${url}livez`)).status).toBe(200);
  const early = await fetch(`${url}readyz`);
  expect([early.status, await early.text()]).toEqual([503, "the node is starting: try again\n"]);
  expect(await (await fetch(`${url}servingz`)).text()).toBe("the node is starting: try again\n");
  listener.serve(answering(() => new Response("served")));
  expect(await (await fetch(url)).text()).toBe("served");
  await listener.stop();
  expect(await fetch(url).catch((error: Error) => error)).toBeInstanceOf(Error);
});

test("without a Host header the probes respond, before and after the start, and other paths name the header", async () => {
  const listener = listen();
  const get = (target: string): Promise<string> => {
    const socket = connect(Number(new URL(listener.url).port), listener.host);
    socket.write(`GET ${target} HTTP/1.0\r\n\r\n`);
    return text(socket);
  };
  const refused = /^HTTP\/1.1 400 .*no Host header: /s;
  expect(await get("/livez")).toMatch(/^HTTP\/1.1 200 /);
  for (const path of ["/readyz", "/servingz"])
    expect(await get(path)).toMatch(/^HTTP\/1.1 503 .*the node is starting/s);
  expect(await get("/metrics")).toMatch(refused);
  listener.serve({ fetch: ({ url }) => new Response(new URL(url).pathname), stop() {} });
  for (const path of ["/livez", "/readyz", "/servingz"])
    expect(await get(`${path}?from=http://balancer/`)).toEndWith(`\r\n\r\n${path}`);
  for (const target of ["/", "/put", "/readyz/../get", "//readyz", "http://localhost/get"])
    expect(await get(target), target).toMatch(refused);
  await listener.stop();
});

test("the error for a busy port is one line with the flag and the fix", async () => {
  const first = listen();
  const error = thrownBy(() => listen(first.address));
  expect(error.code).toBe("unavailable");
  expect(error.message).toMatch(
    /^--http-addr 127\.0\.0\.1:\d+: port \d+ is in use: .*another port$/,
  );
  await first.stop();
});

test("the error for an address of another machine is one line with the flag", () => {
  const error = thrownBy(() => listen("192.0.2.1:0"));
  expect(error.code).toBe("invalid_argument");
  expect(error.message).toMatch(/^--http-addr 192\.0\.2\.1:0: [^\n]+$/);
});

test("before a stop responses ask clients to close their connections", async () => {
  const listener = listen();
  listener.serve(answering(() => new Response("served")));
  const ask = async () => {
    const { headers } = await fetch(`http://${listener.address}/`);
    return headers.get("connection");
  };
  expect(await ask()).not.toBe("close");
  const left = listener.askClientsToClose();
  expect(await ask()).toBe("close");
  await left;
  await listener.stop();
});

test("a request that began before the stop also asks its client to close the connection", async () => {
  const listener = listen();
  const entered = Promise.withResolvers<void>();
  const response = Promise.withResolvers<Response>();
  listener.serve(
    answering(() => {
      entered.resolve();
      return response.promise;
    }),
  );
  const fetched = fetch(`http://${listener.address}/`);
  await entered.promise;
  await listener.askClientsToClose(0);
  response.resolve(new Response("served"));
  expect((await fetched).headers.get("connection")).toBe("close");
  await listener.stop();
});

test("a stall does not use up the time in which clients are asked to close", async () => {
  const listener = listen();
  const asking = listener.askClientsToClose();
  Bun.sleepSync(300);
  const resumedAt = performance.now();
  await asking;
  expect(performance.now() - resumedAt).toBeGreaterThan(140);
  await listener.stop();
});

test("if each turn of the event loop blocks, clients are asked to close for maximum four turns", async () => {
  const manual = new ManualClock();
  const listener = new HttpListener({ address: "127.0.0.1:0", clock: manual });
  const asking = listener.askClientsToClose();
  for (let turn = 0; turn < 4; turn++) {
    manual.pass(800);
    await Bun.sleep(0);
  }
  expect(Bun.peek.status(asking)).toBe("fulfilled");
  await listener.stop();
});

test.if(process.platform === "linux")(
  "before its port closes, a listener refuses new connections and serves established ones",
  async () => {
    const manual = new ManualClock();
    const listener = new HttpListener({ address: "127.0.0.1:0", clock: manual });
    listener.serve(answering(() => new Response("served")));
    const open = async () => {
      const socket = connect(Number(new URL(listener.url).port), listener.host);
      await once(socket, "connect");
      return socket;
    };
    const established = await open();
    const drained = listener.drain();
    expect(await failureOf(open())).toMatchObject({ code: "ECONNREFUSED" });
    established.write("GET / HTTP/1.0\r\nhost: localhost\r\n\r\n");
    expect(await text(established)).toEndWith("served");
    manual.pass(1_000);
    await drained;
  },
);

test("a stop lets a request in progress finish, and ends streams", async () => {
  const listener = listen();
  const entered = Promise.withResolvers<void>();
  const finish = Promise.withResolvers<void>();
  let stopped = 0;
  listener.serve({
    async fetch() {
      entered.resolve();
      await finish.promise;
      return new Response("finished");
    },
    stop: () => void stopped++,
  });
  const reply = fetch(`http://${listener.address}/`).then((response) => response.text());
  await entered.promise;
  const stopping = listener.stop();
  finish.resolve();
  expect(await reply).toBe("finished");
  await stopping;
  expect(stopped).toBe(1);
});

test("a stop ends a request that does not finish within the time limit", async () => {
  let expire = () => {};
  const impatient = {
    ...clock,
    schedule: (_: number, run: () => void) => {
      expire = run;
      return { cancel() {} };
    },
  };
  const listener = new HttpListener({ address: "127.0.0.1:0", clock: impatient });
  const entered = Promise.withResolvers<void>();
  listener.serve(
    answering(() => {
      entered.resolve();
      return new Promise(() => {});
    }),
  );
  const reply = fetch(`http://${listener.address}/`).catch((error: Error) => error);
  await entered.promise;
  const stopping = listener.stop();
  expire();
  await stopping;
  expect(await reply).toBeInstanceOf(Error);
});
