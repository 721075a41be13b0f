import { expect, test } from "bun:test";
import type { KeysOptions } from "../../../../src/api/keys.ts";
import { scanKeys } from "../../../../src/portable/keys/key-scans.ts";

/** A cluster with these pages of keys. Each page's token is its index. */
function pagesOf(...pages: readonly string[][]) {
  const requests: KeysOptions[] = [];
  const keys = async (options: KeysOptions = {}) => {
    requests.push(options);
    const index = Number(options.pageToken ?? 0);
    return {
      keys: (pages[index] ?? []).map((key) => ({ key, oldest: 1, newest: 1 })),
      nextPageToken: index + 1 < pages.length ? `${index + 1}` : null,
    };
  };
  return { keys, requests };
}

test("a scan goes on after an empty page, and each page gets the options", async () => {
  const cluster = pagesOf(["a", "b"], [], ["c"]);
  expect(await Array.fromAsync(scanKeys(cluster, "p", { timeoutMs: 5 }))).toEqual(["a", "b", "c"]);
  expect(cluster.requests).toEqual(
    [undefined, "1", "2"].map((pageToken) => ({
      prefix: "p",
      timeoutMs: 5,
      pageToken,
      signal: expect.any(AbortSignal),
    })),
  );
});

test("a loop that ends early reads no further page", async () => {
  const cluster = pagesOf(["a"], ["b"]);
  for await (const _ of scanKeys(cluster, "")) break;
  expect(cluster.requests).toHaveLength(1);
});
