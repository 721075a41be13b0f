import { expect, test } from "bun:test";
import { connect } from "node:tls";
import { HedgerowError } from "../../../src/errors.ts";
import { clientTls } from "../../../src/tls/tls.ts";
import { withoutLong } from "../../kit/manual-clock.ts";
import { TestCluster } from "../../kit/rpc/cluster.ts";
import {
  addressOf,
  bytes,
  cluster,
  deliver,
  deliverRoute,
  echo,
  listen,
  pair,
  runtime,
} from "../../kit/rpc/nodes.ts";
import { failureOf, until } from "../../kit/wait.ts";

function bindFailure(options: { host?: string; port?: number }): HedgerowError {
  try {
    listen(options);
  } catch (error) {
    if (error instanceof HedgerowError) return error;
    throw error;
  }
  throw new Error("the address was bound");
}

test("a busy port gives one line with the port and the fix", () => {
  const { port } = listen();
  const { code, message } = bindFailure({ port });
  expect(code).toBe("unavailable");
  expect(message).toMatch(new RegExp(`^port ${port} is in use: .*another port$`));
});

test("an address that cannot be bound gives one line with the address", () => {
  for (const host of ["nobody.invalid", "203.0.113.1", "256.1.1.1"]) {
    const { code, message } = bindFailure({ host });
    expect(code).toBe("invalid_argument");
    expect(message).toStartWith(`${host} is not an address of this machine`);
    expect(message).not.toContain("\n");
  }
  expect(bindFailure({ port: 70_000 }).code).toBe("invalid_argument");
});

test("at a stop, calls in progress finish, and later ones are not executed", async () => {
  const gate = Promise.withResolvers<void>();
  let running = 0;
  const route = deliverRoute(async ({ data }) => {
    running++;
    await gate.promise;
    return { data };
  });
  const { listener, clients, address } = pair({ secure: true, routes: [route], graceMs: 60_000 });
  const calls = [1, 2, 3].map(() => clients.unary(address, deliver, { data: bytes("x") }));
  await until("all calls run", () => running === 3);
  const stopped = listener.stop();
  expect(listener.stop()).toBe(stopped);
  const late = failureOf(clients.unary(address, deliver, {}, { timeoutMs: 30_000 }));
  expect(await late).toMatchObject({ code: "unavailable" });
  gate.resolve();
  expect(await Promise.all(calls)).toHaveLength(3);
  await stopped;
});

test.each([false, true])(
  "at a stop, a call that outlasts the grace period is aborted (TLS %p)",
  async (secure) => {
    let running = false;
    const route = deliverRoute(() => {
      running = true;
      return new Promise(() => {});
    });
    // Timers of a second or more never fire, so a second grace period would not end.
    const shortTimers = { ...runtime, clock: withoutLong(runtime.clock) };
    const options = { secure, routes: [route], graceMs: 50, runtime: shortTimers };
    const { listener, clients, address } = pair(options);
    const call = failureOf(clients.unary(address, deliver, {}));
    await until("the call runs", () => running);
    await listener.stop();
    expect(await call).toMatchObject({ code: "outcome_unknown" });
  },
);

test("at a stop under load, each call succeeds or fails with a typed error", async () => {
  const { listener, clients, address } = pair({ secure: true, routes: [echo] });
  const codes = new Set<string>();
  let succeeded = 0;
  const callers = Array.from({ length: 32 }, async () => {
    for (;;) {
      try {
        await clients.unary(address, deliver, { data: bytes("x") });
        succeeded++;
      } catch (error) {
        codes.add((error as HedgerowError).code);
        return;
      }
    }
  });
  await until("calls succeed", () => succeeded > 500);
  await listener.stop();
  await Promise.all(callers);
  for (const code of codes) expect(["unavailable", "outcome_unknown"]).toContain(code);
});

/** Subject alternative names in the certificate that a new connection receives. */
function namesShown(port: number): Promise<string> {
  const { key, cert, ca } = cluster.member("probe");
  return new Promise((resolve, reject) => {
    const options = { port, host: "127.0.0.1", key, cert, ca: [...ca], servername: "hedgerow" };
    const socket = connect(options, () => {
      resolve(socket.getPeerCertificate().subjectaltname ?? "");
      socket.destroy();
    });
    socket.on("error", reject);
  });
}

test("new connections get a renewed certificate, and no call fails meanwhile", async () => {
  const material = cluster.member("c");
  const first = { tls: cluster.member("first"), routes: [echo] };
  const { listener, clients, address } = pair(first, { tls: () => material });
  let going = true;
  let calls = 0;
  const caller = async () => {
    for (; going; calls++) await clients.unary(address, deliver, { data: bytes("x") });
  };
  const callers = Promise.all(Array.from({ length: 8 }, caller));
  for (let i = 0; i < 10; i++) {
    const before = calls;
    await until("calls flow", () => calls > before + 200);
    listener.renew(cluster.member(`renewal-${i}`));
    expect(await namesShown(listener.port)).toContain(`hedgerow://renewal-${i}/`);
  }
  going = false;
  await callers;
});

test("a client uses a renewed certificate from the next connection on", async () => {
  const next = new TestCluster();
  const ca = [cluster.authority.cert, next.authority.cert];
  let material = { ...cluster.member("c"), ca };
  const server = { tls: { ...cluster.member("s"), ca }, routes: [echo] };
  const { listener, clients, address } = pair(server, { tls: () => material });
  await clients.unary(address, deliver, {});
  material = { ...next.member("c"), ca: [next.authority.cert] };
  // The client now trusts only the new authority. The server's certificate is of the old one.
  const refused = await failureOf(clients.unary(address, deliver, {}));
  expect(refused).toMatchObject({ code: "unavailable" });
  listener.renew({ ...next.member("s"), ca });
  await clients.unary(address, deliver, {});
});

test("a stopped listener stays stopped", async () => {
  const listener = listen({ tls: cluster.member("s"), routes: [echo] });
  await listener.stop();
  listener.renew(cluster.member("s"));
  const { ca } = clientTls(cluster.member("c"));
  const call = fetch(`https://${addressOf(listener)}/`, { tls: { ca } as Bun.TLSOptions });
  expect(await failureOf(call)).toMatchObject({ code: "ECONNREFUSED" });
});
