// The attached processes of the last release, at a node of today with --workers.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { actor, attach, connect, method, textOf } from "../../../src/client/node.ts";
import { Driver } from "../../interop/client-trial/driver.ts";
import { BRIEF_PREFIXES, PREFIX } from "../../interop/state-trial/drivers.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE, type Release } from "../../kit/released.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { releasedDrivers } from "./drivers.ts";

const TIMEOUT_MS = 300_000;
const PREFIX_FLAGS = [PREFIX, ...BRIEF_PREFIXES].flatMap((each) => ["--state-prefix", each]);

type Service = Driver<{ readonly event: string; readonly message?: string }>;

/** Starts a node, and returns a function for each language that starts the release's driver of this trial. */
async function setUp(release: Release, trial: "attach-trial" | "state-trial") {
  const folder = await temporaryFolder();
  const flags = ["--workers", "--shards", "7", "--lease", "60s", ...PREFIX_FLAGS];
  const node = await serve(folder, flags);
  const proxy = await TcpProxy.before(new URL(node.url).host);
  atEnd(() => proxy[Symbol.asyncDispose]());
  const starters = (await releasedDrivers(release, trial, folder)).map(([name, command]) => () => {
    const service: Service = new Driver(command, name, [proxy]);
    atEnd(() => service[Symbol.asyncDispose]());
    return service;
  });
  return { node, starters };
}

async function expectRefusal(service: Service, text: string | RegExp): Promise<void> {
  await until(`${service.name} has ended`, () => !service.running || service.events.length > 0);
  expect(service.events).toEqual([]);
  await until(`${service.name} has logged its error`, () => service.report.includes("--workers"));
  expect(service.report).toMatch(text);
}

describe.each([LAST_RELEASE])("$name", (release) => {
  test(
    "each client runs calls and alarms as a worker",
    async () => {
      const { node, starters } = await setUp(release, "state-trial");
      await using cluster = connect(node.url, { timeoutMs: 60_000 });
      const order = { id: "m", verb: "set", delayMs: 0, waitMs: 0, next: "write", nextWaitMs: 0 };
      for (const start of starters) {
        const service = start();
        await until(`${service.name} has attached`, () => service.events.length > 0);
        const key = PREFIX + service.name;
        const reply = await cluster.sendToOwner(key, JSON.stringify(order));
        expect(textOf(reply)).toBe(`${service.name}#1`);
        await until("the alarm's step is stored", async () =>
          (await cluster.get(key))[0]?.value.includes(`${service.name}#2`),
        );
        service.signal("SIGTERM");
        expect(await service.exited(), service.report).toBe(0);
      }
    },
    TIMEOUT_MS,
  );

  test(
    "a step's fenced put fails, since a paused worker's fence would stay valid",
    async () => {
      const folder = await temporaryFolder();
      const node = await serve(folder, [
        "--workers",
        "--shards",
        "7",
        "--lease",
        "60s",
        ...PREFIX_FLAGS,
      ]);
      await release.extract(folder, "clients/node");
      const released: typeof import("../../../src/client/node.ts") = await import(
        join(folder, "clients/node/lib/client-node.js")
      );
      await using worker = await released.attach(node.url, {
        keyStates: {
          [PREFIX]: {
            initial: {},
            async onMessage(_: unknown, __: Uint8Array, { key }: { key: string }): Promise<void> {
              const fence = worker.owned(key);
              if (fence !== null) await worker.put("fenced", "1", { fence });
            },
          },
        },
      });
      const call = worker.sendToOwner(`${PREFIX}1`, "", { timeoutMs: 60_000 });
      await expect(call).rejects.toThrow("a worker has no fence: take a lock");
      expect(await worker.get("fenced")).toEqual([]);
    },
    TIMEOUT_MS,
  );

  test(
    "a process with the handlers of a sidecar fails to attach, and is told why",
    async () => {
      const { starters } = await setUp(release, "attach-trial");
      for (const start of starters) await expectRefusal(start(), /on_?send needs a sidecar/i);
    },
    TIMEOUT_MS,
  );

  test(
    "its node and one of today read each other's lists while workers with other methods come and go",
    async () => {
      const folder = await temporaryFolder();
      const flags = ["--workers", "--store", "sqlite:shared.db", "--state-prefix", "tools/"];
      const released = await serve(folder, flags, [await release.binary()]);
      const nodes = [released, await serve(folder, flags)];
      await using cluster = connect(released.url, { timeoutMs: 60_000 });
      const toolOf = (name: string) =>
        actor({ prefix: "tools/", initial: {}, methods: { [name]: method([], () => name) } });
      // Each node owns some of the keys, and must find the only worker that has the method.
      const callEverywhere = async (name: string) => {
        const calls = Array.from({ length: 16 }, (_, id) =>
          cluster.actor(toolOf(name), `${id}`)[name]?.().catch(String),
        );
        return (await Promise.all(calls)).every((reply) => reply === name);
      };
      const names: string[] = [];
      for (const { url } of [...nodes, ...nodes]) {
        const name = `tool${names.length}`;
        names.push(name);
        const worker = await attach(url, { actors: [toolOf(name)] });
        atEnd(() => worker.close());
        await (await attach(url, { actors: [toolOf("brief")] })).close();
        for (const each of names)
          await until(`all owners find ${each}`, () => callEverywhere(each));
      }
    },
    TIMEOUT_MS,
  );
});
