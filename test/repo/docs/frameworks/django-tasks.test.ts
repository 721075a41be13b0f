// Django's tasks that kill their workers. Each crash is noticed only after four leases.
import { expect, test } from "bun:test";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { commandOf, outputOf, type Shop, untilShowing } from "../django/shop.ts";
import { createTaskShop } from "../django/task-shop.ts";

const TIMEOUT_MS = 900_000;

/** Enqueues a task, and restarts the worker after each crash until the task has finished. Returns a line about it. */
async function runThroughCrashes(shop: Shop, task: string): Promise<string> {
  const source = `import time
from shop.tasks import ${task}
result = ${task}.enqueue()
while not result.is_finished:
    time.sleep(0.5)
    result.refresh()
print(result.status, result.attempts, [each.traceback for each in result.errors])`;
  await shop.startNode("3s", "tasks/,holds/");
  const web = shop.start("python manage.py shell -v 0 -c", source);
  const hasEnded = ({ child }: Process): boolean => child.exitCode !== null;
  while (!hasEnded(web)) {
    const worker = shop.start(commandOf("worker"));
    await untilShowing(worker, () => hasEnded(worker) || hasEnded(web));
    if (hasEnded(worker)) expect(await worker.ended(), outputOf(worker)).toBe(9);
  }
  await web.ended();
  return outputOf(web);
}

test(
  "a task without retries runs again after its worker's crash",
  async () => {
    expect(await runThroughCrashes(await createTaskShop(), "crash_once")).toBe("SUCCESSFUL 2 []\n");
  },
  TIMEOUT_MS,
);

test(
  "a task that keeps killing its worker fails, and names the cause",
  async () => {
    const line = await runThroughCrashes(await createTaskShop(), "crash");
    expect(line).toMatch(/^FAILED \d+ .*its process has ended or stalled .* times in a row/);
  },
  TIMEOUT_MS,
);
