import { expect, test } from "bun:test";
import { attach, keyState, textOf } from "../../../../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../../../../kit/at-end.ts";
import { PROGRAM } from "../../../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../../../kit/cli/serve-kit.ts";
import { until } from "../../../../kit/wait.ts";
import { SPANNER } from "../../../../process/stores.ts";

SPANNER.describe("alarms", () => {
  test("50 steps that set an alarm cost a scan in 5 s, and a near alarm fires before the next scan", async () => {
    const store = await SPANNER.make();
    atEnd(() => store[Symbol.asyncDispose]());
    const folder = await temporaryFolder();
    expect(
      await startProcess(["schema", "upgrade", ...store.flags], folder, store.env).ended(),
    ).toBe(0);
    const flags = [...store.flags, "--attach", "--shards", "3", "--state-prefix", "games/"];
    const { url } = await serve(folder, flags, PROGRAM, store.env);
    const fired = new Set<string>();
    const games = keyState({
      initial: { steps: 0 },
      onMessage(game, data, step) {
        game.steps++;
        step.setAlarm(Number(textOf(data)));
      },
      onAlarm: (_, step) => void fired.add(step.key),
    });
    await using cluster = await attach(url, { keyStates: { "games/": games }, timeoutMs: 60_000 });
    const readScans = async () => {
      const metrics = await (await fetch(`${url}/metrics`)).text();
      const counts = metrics.matchAll(/^hedgerow_store_calls_total\{.*"log_changes".* (\d+)$/gm);
      return [...counts].reduce((sum, [, count]) => sum + Number(count), 0);
    };
    await cluster.sendToOwner("games/first", "3600000");
    const startedAt = performance.now();
    const before = await until("the first scan", async () => (await readScans()) || undefined);

    for (let i = 0; i < 50; i++) await cluster.sendToOwner(`games/${i}`, "3600000");
    // If each of these waited for a scan, they would need ten.
    for (let i = 0; i < 10; i++) {
      await cluster.sendToOwner(`games/near${i}`, "10");
      await until("the alarm fires", () => fired.has(`games/near${i}`));
    }

    const scans = (await readScans()) - before;
    const seconds = (performance.now() - startedAt) / 1e3;
    console.log(`${scans} scans in ${seconds.toFixed(1)} s`);
    // The leader also reads the due rows every 20 s or less often.
    expect(scans).toBeLessThanOrEqual(2 + seconds / 4);
    expect(scans).toBeLessThan(10);
  }, 180_000);
});
