// Lets handlers of each kind fail in a shop's worker.
import { join } from "node:path";
import { commandOf, outputOf, type Shop, untilPrinted, untilShowing } from "./shop.ts";

/** The errors of failing.py. Each but the timeout has the name with which its handler marks its context. */
export const FAILURES = ["activity", "alarm", "job", "lock", "method 0", "method 1", "method 2"];

/**
 * `tracker` is Python that defines `mark(name)`, and prints a line `report: JSON` for each failure. Returns those values
 * once the worker has printed `count` of them, and has stopped.
 */
export async function reportsOf<Report>(
  shop: Shop,
  tracker: string,
  count: number,
  furtherCode = "",
): Promise<Report[]> {
  await shop.addModule("failing.py");
  await Bun.write(join(shop.folder, "shop/tracker.py"), tracker);
  await shop.append("shop/jobs.py", "from .failing import Failing\n");
  const dev = shop.start(`${commandOf("develop")} --noreload`);
  await untilPrinted(dev, "The worker runs");
  await shop.shell(`from shop.failing import cause_failures\ncause_failures()\n${furtherCode}`);
  const reports = () => outputOf(dev).match(/(?<=report: ).*/g) ?? [];
  await untilShowing(dev, () => reports().length >= count);
  dev.child.kill("SIGTERM");
  await dev.ended();
  return reports().map((line) => JSON.parse(line));
}
