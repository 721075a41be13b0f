// Controls: a starved process excuses a symptom, and a process that hangs does not.
import { describe, expect, test } from "bun:test";
import { atEnd } from "./at-end.ts";
import { Inconclusive } from "./real-time.ts";
import { coveredMs, StallMeter } from "./stall-meter.ts";
import { until } from "./wait.ts";

test("stalls that overlap count once, and only within the period", () => {
  const stalls = [
    { from: 50, to: 70 },
    { from: 0, to: 20 },
    { from: 55, to: 60 },
    { from: 65, to: 120 },
  ];
  expect(coveredMs(stalls, 10, 100)).toBe(10 + 50);
  expect(coveredMs(stalls, 20, 50)).toBe(0);
});

describe.if(process.platform === "linux")("StallMeter", () => {
  /** Starts a process that computes, always on the same CPU. */
  async function spin(): Promise<Bun.Subprocess> {
    const status = await Bun.file("/proc/self/status").text();
    const [, cpu = "0"] = /^Cpus_allowed_list:\s*(\d+)/m.exec(status) ?? [];
    const child = Bun.spawn(["taskset", "-c", cpu, "sh", "-c", "while :; do :; done"]);
    atEnd(() => child.kill("SIGKILL"));
    return child;
  }

  test("a process shares its CPU with three others: a symptom is inconclusive, but not an earlier one", async () => {
    const [starved] = await Promise.all([spin(), spin(), spin(), spin()]);
    const startedAt = Date.now();
    using stalls = new StallMeter(() => [starved]);
    await until(() => stalls.errorFor("late", 200) instanceof Inconclusive);
    expect(stalls.errorFor("late", 200).message).toMatch(/^the machine stalled for \d+ ms: late$/);
    expect(stalls.errorFor("late", 200, startedAt - 1_000, startedAt + 100)).not.toBeInstanceOf(
      Inconclusive,
    );
  });

  test("a process is suspended: its symptom is a failure", async () => {
    const suspended = await spin();
    suspended.kill("SIGSTOP");
    // This process counts too, and a busy machine may stall it.
    await until(async () => {
      using stalls = new StallMeter(() => [suspended]);
      await Bun.sleep(500);
      return !(stalls.errorFor("late", 200) instanceof Inconclusive);
    });
  });
});
