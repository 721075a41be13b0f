import { expect } from "bun:test";
import { until } from "../../kit/wait.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/guide/keys.md";

testProgram(PAGE, "flags", "follows a put and a delete, and ends at SIGTERM", async (page) => {
  const node = await page.node();
  await page.run({ name: "set the flag" });
  const pod = await page.start();
  await until("the first line", () => pod.stdout !== "");
  expect(pod.stdout).toStartWith("dark\n");
  await node.delete("flags/dark");
  await until("the deletion", () => pod.stdout.endsWith("light\n"));
  await node.put("flags/dark", "on");
  await until("the put", () => pod.stdout.endsWith("dark\n"));
  await page.stop(pod);
});

testProgram(PAGE, "counter", "two pods count two visits", async (page) => {
  const printed = await Promise.all([page.run(), page.run()]);
  expect(printed.sort()).toEqual(["visit 1\n", "visit 2\n"]);
});

testProgram(PAGE, "settings", "no change of two pods is lost", async (page) => {
  const pods = await Promise.all([page.start(), page.start()]);
  const both = pods.map(({ child }) => `"pod-${child.pid}":"started"`);
  await until("both pods see both changes", () =>
    pods.every(({ stdout }) => both.every((change) => stdout.includes(change))),
  );
});

testProgram(PAGE, "transfer", "concurrent transfers all count, and keep the sum", async (page) => {
  const node = await page.node();
  await node.put("accounts/ada", "500");
  await node.put("accounts/bob", "0");
  const edit = (source: string) =>
    source.replace(
      /^await (transfer.*);$/m,
      "await Promise.all(Array.from({ length: 10 }, () => $1));",
    );
  await Promise.all([page.run({ edit }), page.run({ edit })]);
  const { entries } = await node.list({ prefix: "accounts/" });
  expect(entries.map(({ value }) => value)).toEqual(["300", "200"]);
});

testProgram(PAGE, "idempotency", "one of two pods works, and the key has a ttl", async (page) => {
  const printed = await Promise.all([page.run(), page.run()]);
  expect(printed.join("")).toBe("charging the card\n");
  const node = await page.node();
  expect(await node.get("requests/order-7")).toMatchObject([{ ttlMs: 86_400_000 }]);
});

testProgram(PAGE, "registry", "an entry vanishes when its pod is killed or stops", async (page) => {
  page.lease = "5s";
  const one = await page.start();
  await until("its own entry", () => one.stdout === "1 pods\n");
  const other = await page.start();
  await until("both entries", () => one.stdout.endsWith("2 pods\n"));
  other.child.kill("SIGKILL");
  await until("one entry", () => one.stdout === "1 pods\n2 pods\n1 pods\n");
  await page.stop(one);
  const node = await page.node();
  await until("no entry", async () => (await node.list({ prefix: "pods/" })).entries.length === 0);
});

testProgram(PAGE, "erase", "leaves no value and no history, and keeps others", async (page) => {
  const node = await page.node();
  for (const key of ["7/name", "7/name", "7/mail", "70/name"])
    await node.put(`customers/${key}`, "v");
  await node.delete("customers/7/mail");
  expect(await page.run()).toBe("erased 2 keys\n");
  for (const key of ["customers/7/name", "customers/7/mail"]) {
    expect(await node.get(key, { limit: -1 })).toMatchObject([{ value: "", deleted: true }]);
  }
  expect((await node.list({ prefix: "customers/" })).entries).toMatchObject([
    { key: "customers/70/name" },
  ]);
});

testProgram(PAGE, "prefix", "yields only the changes after the list", async (page) => {
  await (await page.node()).put("flags/dark", "on");
  expect(await page.run()).toBe("flags/theme dark\nflags/dark is gone\n");
});
