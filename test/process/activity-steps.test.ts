// The largest steps with activities, on real databases.
import { expect, test } from "bun:test";
import { attach } from "../../src/client/node.ts";
import { actor, method, silentLogger } from "../../src/index.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { describeOnStores, SPANNER } from "./stores.ts";

const LONG = { timeoutMs: 600_000 };
const INPUT = "x".repeat(2_000);

describeOnStores("steps with activities", (kind) => {
  test("one step starts 1,000 with large inputs, and another cancels them while attempts keep failing", async () => {
    const store = await kind.make();
    atEnd(() => store[Symbol.asyncDispose]());
    const folder = await temporaryFolder();
    if (kind === SPANNER)
      expect(
        await startProcess(["schema", "upgrade", ...store.flags], folder, store.env).ended(),
      ).toBe(0);
    const flags = [...store.flags, "--workers", "--shards", "3", "--state-prefix", "batches/"];
    const { url } = await serve(folder, flags, PROGRAM, store.env);
    const inputs: string[] = [];
    // The emulator scans its table for each stored key that a commit checks.
    const canceled = kind === SPANNER ? 20 : 1_000;
    let cancellations = 0;
    const Batch = actor({
      prefix: "batches/",
      initial: { ids: [] as string[] },
      methods: {
        start: method((batch, step) => {
          batch.ids = Array.from({ length: 1_000 }, () => step.start("part", INPUT));
        }),
        stop: method((batch, step) => {
          cancellations++;
          for (const id of batch.ids.slice(0, canceled)) step.cancel(id);
        }),
      },
      activities: {
        part: {
          maxConcurrent: 4,
          run(_, input: string): never {
            inputs.push(input);
            throw new Error("the service is down");
          },
        },
      },
    });
    await using cluster = await attach(url, { ...LONG, actors: [Batch], logger: silentLogger });
    const readActivities = async () => (await cluster.inspectActor("batches/7")).activities;

    await cluster.actor(Batch, "7").start();
    await until("attempts run", () => inputs.length >= 8);
    await cluster.actor(Batch, "7").stop();
    const others = (await readActivities()).filter(({ isCanceled }) => !isCanceled);
    expect(others.length).toBe(1_000 - canceled);
    expect([cancellations, new Set(inputs)]).toEqual([1, new Set([INPUT])]);
    await until("some have ended", async () => (await readActivities()).length < 1_000);
  });
});
