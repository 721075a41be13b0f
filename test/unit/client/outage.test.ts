import { expect, test } from "bun:test";
import type { LogEntry } from "../../../src/api/keys.ts";
import { createClient, HedgerowError } from "../../../src/client/index.ts";
import { failureOf, serving } from "./client-kit.ts";

test("a broken watch continues after its last version, at another node", async () => {
  const versions = ["a", "b", "c", "d", "e"].map((id, index) => ({
    ...{ key: "k", id, version: id, value: id, leader: "n" },
    timestamp: index + 1,
  }));
  const begun: (string | undefined)[] = [];
  /** Yields two versions, then fails. */
  async function* watch(_: string, { fromId }: { fromId?: string | undefined } = {}) {
    begun.push(fromId);
    const from = versions.findIndex(({ id }) => id === fromId) + 1;
    yield* versions.slice(from, from + 2);
    throw new HedgerowError("stopped", "the node is stopping");
  }
  const get = async () => versions.slice(0, 1);
  const addresses = [serving({ watch, get }), serving({ watch, get })];
  const seen: string[] = [];
  for await (const { entry } of createClient({ addresses }).watchLog({ key: "k" })) {
    seen.push(entry?.id ?? "");
    if (seen.length === 4) break;
  }
  expect(seen).toEqual(["b", "c", "d", "e"]);
  expect(begun).toEqual(["a", "c"]);
});

/** Watches a key whose first stream breaks after `seen`. That version is then erased, and the key has only `left`. */
async function watchAcrossErasure(seen: LogEntry, left: LogEntry[]): Promise<string[]> {
  let opened = 0;
  async function* watch(_: string, { fromId }: { fromId?: string | undefined } = {}) {
    if (opened++ === 0) {
      yield seen;
      throw new HedgerowError("stopped", "the node is stopping");
    }
    if (fromId !== "") throw new HedgerowError("invalid_argument", "no such version");
    yield* [...left, versionAt(9, "new")];
  }
  const client = createClient({ addresses: [serving({ watch, get: async () => left })] });
  const responses = await Array.fromAsync(client.watchLog({ key: "k", fromId: "" }));
  return responses.map(({ entry }) => entry?.id ?? "");
}

function versionAt(timestamp: number, id: string): LogEntry {
  return { key: "k", id, version: id, value: "", leader: "n", timestamp };
}

test("a broken watch whose last version has been erased continues, unless it may have missed one", async () => {
  const value = versionAt(1, "value");
  const tombstone = { ...versionAt(1, "tombstone"), deleted: true } as const;
  expect(await watchAcrossErasure(tombstone, [])).toEqual(["tombstone", "new"]);
  expect(await watchAcrossErasure(value, [versionAt(2, "-")])).toEqual(["value", "-", "new"]);
  expect((await failureOf(watchAcrossErasure(value, []))).code).toBe("expired");
  const trimmed = watchAcrossErasure(tombstone, [versionAt(5, "kept")]);
  expect((await failureOf(trimmed)).code).toBe("expired");
});

test("watchPrefix leaves a node that repeats its outage, and continues at its cursor", async () => {
  const error = new HedgerowError("unavailable", "no database");
  async function* cutOff({ signal }: { signal: AbortSignal }) {
    // The second batch stands for the heartbeat.
    yield* Array(2).fill({ entries: [], cursor: "7", synced: false, error });
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
  }
  async function* healthy({ cursor }: { cursor: string }) {
    yield { entries: [], cursor, synced: true };
  }
  const addresses = [cutOff, healthy].map((watch) => serving({ watch: watch as never }));
  expect(await Array.fromAsync(createClient({ addresses }).watchPrefix({}))).toMatchObject([
    { cursor: "7", outage: { code: "unavailable" } },
    { cursor: "7", synced: true },
  ]);
});
