// Updates at a real node, after a write whose response was lost.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import { atEnd } from "../../kit/at-end.ts";
import { expectCode } from "../../kit/errors.ts";
import { type ServedCluster, startServedCluster } from "../../kit/http/served-cluster.ts";

let cluster: ServedCluster;
beforeAll(async () => {
  cluster = await startServedCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Appends "+" to a key. The client's first put gets no response, and another process appends "!" meanwhile. */
function updateWithLoss(key: string, lost: "request" | "response") {
  let losses = 1;
  const client = connect(cluster.follower.url, {
    async fetch(url, init) {
      if (!url.endsWith("/Put") || losses-- <= 0) return fetch(url, init);
      if (lost === "response") await (await fetch(url, init)).bytes();
      await cluster.leader.node.update(key, (value = "") => `${value}!`);
      throw new Error(`the ${lost} is lost`);
    },
  });
  atEnd(() => client.close());
  return client.update(key, (value = "") => `${value}+`);
}

const stored = async (key: string) => (await cluster.leader.node.get(key))[0]?.value;

test("a write was made, and replaced before its repetition: the change is applied once", async () => {
  expect(await updateWithLoss("made", "response")).toMatchObject({ value: "+", changed: true });
  expect(await stored("made")).toBe("+!");
});

test("a lost write can never be made, since its version is gone: the update starts again", async () => {
  await cluster.leader.node.put("replaced", "v");
  expect(await updateWithLoss("replaced", "request")).toMatchObject({ value: "v!+" });
});

test("a lost write may still be made, once the key is absent again: outcome_unknown", async () => {
  await expectCode(updateWithLoss("created", "request"), "outcome_unknown");
  expect(await stored("created")).toBe("!");
});
