import { expect, test } from "bun:test";
import type { LogEntry } from "../../../../src/api/keys.ts";
import type { MirrorOptions } from "../../../../src/api/watches.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { type MirrorBatch, openMirror } from "../../../../src/portable/keys/mirror.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { until } from "../../../kit/wait.ts";

const SYNCED: MirrorBatch = { entries: [], cursor: "1", synced: true };

/** A mirror whose watch yields an empty first copy, then the batches. Resolves when it has taken them all. */
async function mirrorOf(batches: Iterable<MirrorBatch>, options: MirrorOptions = {}) {
  const taken = Promise.withResolvers<void>();
  async function* watch(_: unknown, signal: AbortSignal) {
    yield SYNCED;
    yield* batches;
    taken.resolve();
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
  }
  const { signal: shutdown } = new AbortController();
  const source = { runtime: systemRuntime(), watch, logError() {}, shutdown };
  const mirror = await openMirror(source, options);
  await taken.promise;
  return mirror;
}

test("a mirror that is behind keeps nothing of keys that came and went", async () => {
  const versions: WeakRef<LogEntry>[] = [];
  function* churn(): Generator<MirrorBatch> {
    for (let i = 1; i <= 1_000; i++) {
      const put = { key: `${i}`, id: "a", version: "a", value: "", leader: "", timestamp: i };
      const entries = [put, { ...put, deleted: true as const }];
      versions.push(...entries.map((entry) => new WeakRef(entry)));
      yield { entries, cursor: `${i}`, synced: false };
    }
  }
  await using _ = await mirrorOf(churn());
  await Bun.sleep(0); // a new WeakRef keeps its target until the end of the task
  Bun.gc(true);
  expect(versions.filter((version) => version.deref()).length).toBeLessThan(100);
});

test("an async onError gets the next error when its last call has ended", async () => {
  const failures = (["timeout", "unavailable"] as const).map((code) => ({
    ...{ ...SYNCED, synced: false },
    error: new HedgerowError(code, "no database"),
  }));
  const ended: string[] = [];
  const onError = async ({ code }: HedgerowError) => {
    if (code === "timeout") await Bun.sleep(20);
    ended.push(code);
  };
  await using _ = await mirrorOf(failures, { onError });
  await until(() => ended.length === 2);
  expect(ended).toEqual(["timeout", "unavailable"]);
});
