import { expect, spyOn, test } from "bun:test";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { resolvePeerAddress, splitAddress } from "../../../src/node/address.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { isAddress } from "../../../src/runtime/hosts.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { freePort } from "../../kit/ports.ts";
import { Program, programSource } from "./program-kit.ts";

test("host and port are separated, with IPv6 in brackets", () => {
  expect(splitAddress("10.0.0.1:8080")).toEqual({ host: "10.0.0.1", port: 8080 });
  expect(splitAddress("[::1]:8080")).toEqual({ host: "::1", port: 8080 });
  expect(splitAddress(":8080")).toEqual({ host: "", port: 8080 });
  for (const wrong of ["", "8080", "host", "host:", "host:x", "::1:8080", "h:70000", "[::1]8080"]) {
    expect(() => splitAddress(wrong)).toThrow(/give host:port/);
  }
});

test("a port alone, and the empty text, resolve to an address that other nodes can reach", async () => {
  const resolved = await resolvePeerAddress(":8085");
  expect(resolved.port).toBe(8085);
  expect(resolved.host).not.toBe("0.0.0.0");
  expect(resolved.address).toBe(
    resolved.host.includes(":") ? `[${resolved.host}]:8085` : `${resolved.host}:8085`,
  );
  expect((await resolvePeerAddress("")).port).toBe(8080);
});

test("port 0 selects a free port", async () => {
  const { address, host, port } = await resolvePeerAddress("127.0.0.1:0");
  expect(address).toBe(`127.0.0.1:${port}`);
  const server = Bun.serve({ hostname: host, port, fetch: () => new Response() });
  await server.stop(true);
});

test("an address that nobody can reach or resolve gives an error with the fix", async () => {
  await expect(resolvePeerAddress("0.0.0.0:8080")).rejects.toThrow(/no node can reach/);
  await expect(resolvePeerAddress("no-such-host.invalid:1")).rejects.toThrow(/cannot be resolved/);
});

test("valid addresses are distinguished from similar texts", () => {
  for (const right of ["10.0.0.1:8080", "host:1", "host-1.a.example:65535", "[::1]:8080"]) {
    expect(isAddress(right)).toBe(true);
  }
  for (const wrong of [
    "",
    ":8080",
    "host",
    "a b:1",
    "host:1/path",
    "host:70000",
    "[:8080",
    "a@b:1",
  ]) {
    expect(isAddress(wrong)).toBe(false);
  }
});

test("no other socket can take a selected port until its reservation ends", async () => {
  const reservation = new DisposableStack();
  const { host, port } = await resolvePeerAddress("127.0.0.1:0", reservation);
  const listen = () =>
    Bun.listen({ hostname: host, port, exclusive: true, socket: { data() {} } }).stop(true);
  expect(listen).toThrow(expect.objectContaining({ code: "EADDRINUSE" }));
  reservation.dispose();
  expect(listen).not.toThrow();
});

/** Takes the next `count` ports other than 0 just before `Bun.serve` binds them. Adds them to the returned array. */
function takePortsFirst(count: number): number[] {
  const taken: number[] = [];
  const { serve } = Bun;
  const spy = spyOn(Bun, "serve").mockImplementation((options) => {
    const port = Number(options.port);
    if (port !== 0 && taken.length < count) {
      const other = Bun.listen({
        hostname: "127.0.0.1",
        port,
        exclusive: true,
        socket: { data() {} },
      });
      atEnd(() => other.stop(true));
      taken.push(port);
    }
    return serve(options);
  });
  atEnd(() => spy.mockRestore());
  return taken;
}

test("a node whose selected port is taken starts at another port", async () => {
  const options = { store: `sqlite:${await testFolder()}/hedgerow.db`, address: "127.0.0.1:0" };
  const taken = takePortsFirst(1);
  await using leader = await Hedgerow.start(options);
  await until("the node leads", () => leader.isLeader);
  expect(taken).toHaveLength(1);
  expect(leader.address).not.toBe(`127.0.0.1:${taken[0]}`);
  await using follower = await Hedgerow.start(options);
  await follower.put("key", "value");
  expect(leader.isLeader).toBe(true);
});

test("if the second selected port is taken too, the start fails", async () => {
  const options = { store: `sqlite:${await testFolder()}/hedgerow.db`, address: "127.0.0.1:0" };
  const taken = takePortsFirst(Infinity);
  await expect(Hedgerow.start(options)).rejects.toThrow("is in use");
  expect(taken).toHaveLength(2);
});

test("a route's port that is in use causes no second start", async () => {
  using other = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    exclusive: true,
    socket: { data() {} },
  });
  const lines: string[] = [];
  const start = Hedgerow.start({
    store: `sqlite:${await testFolder()}/hedgerow.db`,
    address: "127.0.0.1:0",
    shards: 31,
    route: { listen: `127.0.0.1:${other.port}`, to: `127.0.0.1:${freePort()}` },
    logger: { ...silentLogger, info: (line) => lines.push(line) },
  });
  await expect(start).rejects.toThrow("is in use");
  expect(lines).not.toContainEqual(expect.stringContaining("another port"));
});

test("if a node with a route finds its peer port in use, nothing keeps the program running", async () => {
  const route = { listen: `127.0.0.1:${freePort()}`, to: `127.0.0.1:${freePort()}` };
  const source = programSource(`
    using other = Bun.listen({ hostname: "127.0.0.1", port: 0, exclusive: true, socket: { data() {} } });
    const options = { store: "sqlite:cluster.db", shards: 31, route: ${JSON.stringify(route)} };
    await Hedgerow.start({ ...options, address: "127.0.0.1:" + other.port }).catch(({ message }) => console.log(message));
  `);
  await using program = await Program.run(await testFolder(), source);
  await program.printed("is in use");
  expect(await program.end()).toBe(0);
});
