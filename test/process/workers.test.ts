// Real nodes with --workers behind a balancer that spreads each request, and workers in this process.
import { expect, test } from "bun:test";
import type { KeyStep } from "../../src/api/key-states.ts";
import { attach, connect, textOf } from "../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { Balancer } from "./balancer.ts";
import { callApi } from "./processes.ts";
import { describeOnStores, SPANNER } from "./stores.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `counts/${i}`);
const LARGEST = 4 * 1024 * 1024;

describeOnStores("workers", (kind) => {
  test("each gets steps and alarms, and no call fails while a worker and a node stop", async () => {
    const folder = await temporaryFolder();
    const store = await kind.make();
    atEnd(() => store[Symbol.asyncDispose]());
    if (kind === SPANNER)
      expect(
        await startProcess(["schema", "upgrade", ...store.flags], folder, store.env).ended(),
      ).toBe(0);
    const flags = [...store.flags, "--workers", "--shards", "13", "--state-prefix", "counts/"];
    const start = () => serve(folder, flags, PROGRAM, store.env);
    const nodes = [await start(), await start(), await start()] as const;
    await using balancer = await Balancer.start(nodes.map(({ url }) => new URL(url).host));

    const served = new Set<number>();
    const fired = new Set<string>();
    const workers: Awaited<ReturnType<typeof attach>>[] = [];
    for (const number of [0, 1, 2]) {
      const keyStates = {
        "counts/": {
          initial: { count: 0 },
          onMessage(state: { count: number }, data: Uint8Array, step: KeyStep<unknown>) {
            served.add(number);
            if (data.length === LARGEST) return data;
            if (textOf(data) === "alarm") step.setAlarm(0);
            return String(++state.count);
          },
          onAlarm: (_: unknown, step: { key: string }) => void fired.add(step.key),
        },
      };
      const worker = await attach(balancer.url, { keyStates });
      atEnd(() => worker.close());
      workers.push(worker);
    }
    const client = connect(nodes[0].url, { timeoutMs: 60_000 });
    atEnd(() => client.close());
    let count = 0;
    const callAll = async (message = "") => {
      const replies = await Promise.all(KEYS.map((key) => client.sendToOwner(key, message)));
      expect(new Set(replies.map(textOf))).toEqual(new Set([String(++count)]));
    };
    const callUntil = (what: string, holds: () => boolean) =>
      until(what, () => callAll().then(holds));
    const callWhile = async (stopping: Promise<unknown> | undefined) => {
      let hasStopped = false;
      const stopped = stopping?.finally(() => (hasStopped = true));
      await Promise.all([stopped, callUntil("it has stopped", () => hasStopped)]);
    };

    await callAll("alarm");
    await until("all alarms have fired", () => fired.size === KEYS.length);
    await callUntil("each worker has had a step", () => served.size === 3);
    for (const key of KEYS.slice(0, 4))
      expect(await client.sendToOwner(key, new Uint8Array(LARGEST))).toHaveLength(LARGEST);

    await callWhile(workers[0]?.close());
    for (const { process } of nodes.slice(1)) {
      process.child.kill("SIGTERM");
      await callWhile(process.ended());
    }
    served.clear();
    await callUntil("the other workers serve", () => served.size === 2);
    await Promise.all(workers.map((worker) => worker.close()));
  });
});

test("a node without a state prefix takes the cluster's number of shards", async () => {
  const folder = await temporaryFolder();
  await serve(folder, ["--workers", "--shards", "13"]);
  const { url } = await serve(folder, ["--workers"]);
  expect(await callApi(url, "Owner", { key: "key" })).toMatchObject({ value: { shards: 13 } });
});
