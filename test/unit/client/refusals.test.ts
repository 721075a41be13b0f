// Refusals by a real node, after an attempt whose response was lost.
import { afterAll, beforeAll, test } from "bun:test";
import { createClient, type ErrorCode, type HedgerowClient } from "../../../src/client/index.ts";
import { expectCode } from "../../kit/errors.ts";
import { type ServedCluster, startServedCluster } from "../../kit/http/served-cluster.ts";

let cluster: ServedCluster;
beforeAll(async () => {
  cluster = await startServedCluster();
  for (const id of ["old", "new"]) await cluster.leader.node.put("k", id, { id });
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** A client that loses the response to its first write. */
function lossyClient(): HedgerowClient {
  let losses = 1;
  return createClient({
    addresses: cluster.follower.url,
    async fetch(url, init) {
      const response = await fetch(url, init);
      if (url.endsWith("/Status") || losses-- <= 0) return response;
      await response.bytes();
      throw new Error("the response is lost");
    },
  });
}

type Call = (client: HedgerowClient) => Promise<unknown>;
const conditional = (version: string): [string, Call][] => [
  ["put", (client) => client.put({ key: "k", value: "v", ifVersion: version })],
  ["delete", (client) => client.delete({ key: "k", ifVersion: version })],
  ["purge", (client) => client.purge({ key: "k", ifVersion: version })],
  [
    "transaction",
    (client) => {
      const conditions = [
        { key: "absent", version: "" },
        { key: "k", version },
      ];
      return client.transact({ conditions, deletes: ["other"] });
    },
  ],
];

const CONDITIONS: [string, string, ErrorCode][] = [
  ["that its key is absent", "", "outcome_unknown"],
  ["of a replaced version", "old", "conflict"],
];

for (const [what, version, code] of CONDITIONS) {
  test.each(conditional(version))(`a %s fails the condition ${what}: ${code}`, async (_, call) => {
    await expectCode(call(lossyClient()), code);
    await expectCode(call(createClient({ addresses: cluster.follower.url })), "conflict");
  });
}

test.each(conditional("-"))("a %s with the id of a noAppend put is refused", async (_, call) => {
  await expectCode(call(createClient({ addresses: cluster.follower.url })), "invalid_argument");
});

test("a put's id is used, and may be erased: outcome_unknown", async () => {
  await expectCode(lossyClient().put({ key: "k", value: "v", id: "old" }), "outcome_unknown");
});

test("a put's lock has another token: fenced", async () => {
  const fence = { name: "lock", token: "1" };
  await expectCode(lossyClient().put({ key: "k", value: "v", fence }), "fenced");
});
