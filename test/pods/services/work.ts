// The steps of SERVICE.md, for Node and the library.
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster } from "hedgerow/client";

export const [role = "", pauseMs] = process.argv.slice(2);
const key = `${role}/${hostname()}`;
let isStopping = false;

export function report(event: string, fields: object = {}): void {
  console.log(JSON.stringify({ event, ...fields }));
}

export const HANDLERS = {
  onSend: () => report("handled", { kind: "send" }),
  onBroadcast: () => report("handled", { kind: "broadcast" }),
  onKey: () => report("handled", { kind: "sendToOwner" }),
};

async function repeat(kind: string, call: (count: number) => Promise<unknown>): Promise<void> {
  for (let count = 1; !isStopping; count++) {
    const startedAt = Date.now();
    const error = await call(count).then(
      () => "",
      (error) => `${error.code}: ${error.message}`,
    );
    report("called", { kind, ms: Date.now() - startedAt, error });
    await sleep(Number(pauseMs));
  }
}

async function watchKey(cluster: Cluster): Promise<void> {
  for await (const { value } of cluster.watch(key, { fromId: "" })) {
    if (value === "end") return;
    report("watched", { watch: "key", key, value });
  }
}

async function watchPrefix(cluster: Cluster): Promise<void> {
  for await (const { entries } of cluster.watch({ prefix: `${role}/` })) {
    for (const entry of entries) {
      if (entry.value !== "end")
        report("watched", { watch: "prefix", key: entry.key, value: entry.value });
      else if (entry.key === key) return;
    }
  }
}

async function broadcast(cluster: Cluster): Promise<void> {
  for (const reply of await cluster.broadcast("message"))
    if ("error" in reply) report("unreached", { member: reply.node, error: reply.error.message });
}

export async function work(cluster: Cluster, language: string): Promise<void> {
  process.on("SIGTERM", () => {
    report("stopping");
    isStopping = true;
  });
  await cluster.withLock(key, async (held) => {
    report("started", { language });
    const watches = [watchKey(cluster), watchPrefix(cluster)];
    await Promise.all([
      repeat("put", (count) => cluster.put(key, `${count}`, { fence: held })),
      repeat("get", () => cluster.getEntry(key)),
      repeat("lock", () => cluster.withLock(`${key}/brief`, async () => {})),
      repeat("send", () => cluster.send("message")),
      repeat("broadcast", () => broadcast(cluster)),
      repeat("publish", () => cluster.publish("topic", "message")),
      role !== "client" &&
        repeat("sendToOwner", (count) => cluster.sendToOwner(`${count}`, "message")),
    ]);
    await cluster.put(key, "end");
    await Promise.all(watches);
    if (held.signal.aborted) report("lost");
  });
}
