import { expect, test } from "bun:test";
import { createClient, HedgerowError } from "../../../src/client/index.ts";
import { serving } from "./client-kit.ts";

test("a call is retried until its own timeout, without a maximum", async () => {
  let attempts = 0;
  const send = async () => {
    if (++attempts < 30) throw new HedgerowError("no_leader", "not now");
    return Buffer.from("done");
  };
  // The client calls the next address without a pause.
  const client = createClient({ addresses: Array(40).fill(serving({ send })) });
  const { data } = await client.send({});
  expect(Buffer.from(data).toString()).toBe("done");
  attempts = Number.NEGATIVE_INFINITY;
  const began = performance.now();
  const call = client.send({}, { timeoutMs: 300 });
  await expect(call).rejects.toBeInstanceOf(HedgerowError);
  expect(performance.now() - began).toBeLessThan(2_000);
});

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
