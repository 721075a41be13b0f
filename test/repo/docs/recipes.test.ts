import { afterAll, afterEach, expect, test } from "bun:test";
import { until } from "../../kit/wait.ts";
import { DocumentedPods } from "./pods.ts";

const pods = new DocumentedPods("RECIPES.md");
afterEach(() => pods.stop());
afterAll(() => pods[Symbol.asyncDispose]());

/** Starts two pods with a program. */
async function two(name: string) {
  const started = await Promise.all([pods.start(name), pods.start(name)]);
  const printed = () => started.map(({ stdout }) => stdout).join("");
  const lines = (pattern: RegExp) => printed().match(pattern)?.length ?? 0;
  return { started, printed, lines };
}

test("a nightly job runs on one of two pods", async () => {
  const node = await pods.node();
  const missed = { time: Date.now() - 48 * 3_600_000, attempt: 1, done: true };
  await node.put("schedule/report", JSON.stringify(missed), { noAppend: true });
  await node.stop();
  const { lines } = await two("nightly");
  await until("the missed run", () => lines(/report of/g) > 0);
  await Bun.sleep(1_000);
  expect(lines(/report of .*, attempt 1\n/g)).toBe(1);
}, 30_000);

test("all exports run, even if two pods start the same exports", async () => {
  const { started } = await two("exports");
  await until("four answers at each", () =>
    started.every(({ stdout }) => stdout.match(/export/g)?.length === 4),
  );
  expect(started.map(({ stderr }) => stderr)).toEqual(["", ""]);
}, 30_000);

test("no change of the settings is lost", async () => {
  const { started } = await two("settings");
  const both = started.map(({ child }) => `"pod-${child.pid}":"started"`);
  await until("both pods see both changes", () =>
    started.every(({ stdout }) => both.every((change) => stdout.includes(change))),
  );
}, 30_000);

test("all pods drop a changed value from their caches", async () => {
  const { started } = await two("cache");
  await until("a pod has both replies", () =>
    started.some(({ stdout }) => stdout.startsWith("dropped\ndropped\n")),
  );
}, 30_000);

test("a tenant's owner counts the calls of all pods", async () => {
  const one = await pods.start("tenants");
  await until("the first call", () => one.stdout === "call 1\n");
  const other = await pods.start("tenants");
  // The count starts again if the second pod takes the tenant over.
  await until("the second call", () => /^call [12]\n$/.test(other.stdout));
}, 30_000);

test("only the leader does the housekeeping, and after its stop the next leader", async () => {
  const { started, lines } = await two("housekeeping");
  await until("a leader", () => lines(/removing/g) === 1);
  const leader = started.find(({ stdout }) => stdout !== "");
  leader?.child.kill("SIGTERM");
  await until("the next leader", () => lines(/removing/g) === 2);
}, 30_000);

test("the jobs of both pods are all done", async () => {
  const { started } = await two("workers");
  await until("all jobs", () =>
    started.every(({ stdout }) => stdout.match(/done by/g)?.length === 20),
  );
}, 30_000);

test("more lines than fit into a store's memory return in order", async () => {
  const program = await pods.start("spill");
  expect([await program.ended(), program.stderr]).toEqual([0, ""]);
  expect(program.stdout).toBe("50000 lines, 5000000 bytes\n");
}, 30_000);
