// Named alarms and calls with an id on real nodes: with the clients, the commands, and the last release.
import { expect, test } from "bun:test";
import { attach, connect } from "../../src/client/node.ts";
import { HedgerowError, silentLogger } from "../../src/index.ts";
import { errorResponse } from "../../src/rpc/errors.ts";
import { atEnd } from "../kit/at-end.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { failureOf, until } from "../kit/wait.ts";
import { startStateNode } from "../unit/cli/transfer/transfer-kit.ts";
import { bank, Subscription } from "./subscriptions.ts";

const FLAGS = ["--attach", "--shards", "3", "--state-prefix", "subs/"];
const QUIET = { logger: silentLogger, timeoutMs: 60_000 };
const SERVICE = { ...QUIET, actors: [Subscription] };
const HOUR_MS = 3_600_000;
const PAY = '{"method":"pay","args":[5]}';

test("an operator sees a failing alarm of an attached service, while its other alarm fires", async () => {
  const { url } = await serve(await testFolder(), FLAGS);
  await using cluster = await attach(url, SERVICE);
  const run = (...words: string[]) => cli([...words, "--server", url]);
  const sub = cluster.actor(Subscription, "ann");
  bank.isDown = true;
  atEnd(() => (bank.isDown = false));
  await sub.start(0);
  await until("the renewal", async () => (await sub.state()).fired.includes("renew"));
  const row = /subs\/ann \(charge\) +retrying +\S+ +\d +the bank is down/;
  await until("the list", async () => row.test((await run("alarms")).stdout));
  const gauge = 'hedgerow_alarms{prefix="subs/",phase="retrying"} 1';
  await until("the metric", async () =>
    (await (await fetch(`${url}/metrics`)).text()).includes(gauge),
  );
  expect((await run("doctor")).stdout).toMatch(
    /1 retrying under subs\/.*"charge" of "subs\/ann".*the bank is down/,
  );

  // Spares the failures after which the pause is this long.
  const charge = { at: Date.now() + HOUR_MS, attempts: 5, error: "the bank is down" };
  await cluster.put("__timers/subs/ann", JSON.stringify({ charge }));
  bank.isDown = false;
  expect((await run("alarms", "retry", "subs/")).stdout).toBe("1 alarm is due again\n");
  await until("the charge", async () => (await sub.state()).fired.length === 2);
  expect(await cluster.getEntry("__timers/subs/ann")).toBeUndefined();
});

test("the library, the client and the command share ids, and an export keeps them and the names", async () => {
  const from = await startStateNode([], { actors: [Subscription] });
  await using client = connect(from.node.httpUrl as string, QUIET);
  const send = ["send", PAY, "--key", "subs/ann", "--id", "event-1"];
  expect(
    await from.node.actor(Subscription, "ann").with({ id: "event-1", idTtl: "1h" }).pay(5),
  ).toBe(5);
  const sub = client.actor(Subscription, "ann");
  expect([await sub.with({ id: "event-1" }).pay(5), (await from.run(send)).stdout]).toEqual([
    5,
    "5\n",
  ]);
  expect(await failureOf(sub.with({ id: "event-1" }).pay(6))).toMatchObject({ code: "conflict" });
  const spaced = '{ "args": [5.0], "method": "pay" }';
  expect((await from.run(send.with(1, spaced))).stdout).toBe("5\n");
  const misspelled = { id: undefined as never };
  for (const cluster of [from.node, client]) {
    expect(() => cluster.actor(Subscription, "ann").with(misspelled)).toThrow("id is undefined");
    expect(await failureOf(cluster.sendToOwner("subs/ann", PAY, misspelled))).toMatchObject({
      code: "invalid_argument",
    });
  }
  const tiny = { key: "subs/ann", id: "event-2", idTtl: "0.000003600s" };
  const refused = await fetch(`${from.node.httpUrl}/hedgerow.v1.HedgerowService/SendToOwnerOnce`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(tiny),
  });
  expect(await refused.text()).toContain("ttl 0.0036 ms");
  expect((await from.run(["send", PAY, "--id", "event-1"])).code).toBe(2);
  await from.run(["send", PAY, "--key", "subs/bob", "--id", "event-1", "--id-ttl", "1m"]);
  const ttls = (await client.list({ prefix: "__calls/" })).entries.map(({ ttlMs }) => ttlMs);
  expect(ttls).toEqual([HOUR_MS, 60_000]);
  await sub.start(HOUR_MS);

  const { stdout: exported } = await from.run(["export", "--prefix", "subs/"]);
  const to = await startStateNode([], { actors: [Subscription] });
  await to.node.put("subs/bob", '{"paid":99}');
  await to.run(["import"], exported);
  const listed = async ({ run }: typeof to) =>
    JSON.parse((await run(["alarms", "--pending", "--json"])).stdout).alarms;
  expect(await listed(to)).toEqual(await listed(from));
  expect(await listed(to)).toMatchObject([{ name: "charge" }, { name: "renew" }]);
  expect((await to.run(send)).stdout).toBe("5\n");
  // The import has kept another state, for which the call has not run.
  expect(await to.node.actor(Subscription, "bob").with({ id: "event-1" }).pay(5)).toBe(104);
});

test("a client retries a call with an id once if its node fails, but not if the node reports an unknown outcome", async () => {
  const { node } = await startStateNode([], { actors: [Subscription] });
  let faults: ("cut" | "stopped" | "outcome_unknown" | "gateway")[] = [];
  let requests = 0;
  await using front = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const { pathname } = new URL(request.url);
      const response = await fetch(node.httpUrl + pathname, {
        method: "POST",
        headers: request.headers,
        body: await request.bytes(),
      });
      requests++;
      const fault = faults.shift();
      if (fault === undefined) return response;
      if (fault === "gateway") return new Response("", { status: 502 });
      if (fault !== "cut") return errorResponse(new HedgerowError(fault, "planned"));
      proxy.breakAll();
      return response;
    },
  });
  await using proxy: TcpProxy = await TcpProxy.before(front.url.host);
  await using client = connect(`http://${proxy.host}`, QUIET);
  const pay = async (id: string, ...planned: typeof faults) => {
    [faults, requests] = [planned, 0];
    const paid = client.actor(Subscription, id).with({ id }).pay(5);
    return [await paid.catch((error: HedgerowError) => error.code), requests];
  };
  for (const fault of ["cut", "stopped", "gateway"] as const)
    expect(await pay(fault, fault)).toEqual([5, 2]);
  expect(await pay("twice", "cut", "cut")).toEqual(["outcome_unknown", 2]);
  expect(await pay("reported", "outcome_unknown")).toEqual(["outcome_unknown", 1]);
  expect(await pay("twice")).toEqual([5, 1]);
});
