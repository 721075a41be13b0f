// A node of the last release knows no activities, wherever it is on a step's way.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, connect } from "../../../src/client/node.ts";
import { actor, method, silentLogger } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { untilShardsShared } from "../shared-shards.ts";

const LONG = { timeoutMs: 600_000 };
const Order = actor({
  prefix: "orders/",
  initial: { charge: "" },
  methods: {
    pay: method((order, step) => {
      order.charge = step.start("charge");
    }),
  },
  activities: { charge: { run: () => Promise.reject(new Error("the bank is down")) } },
});

test("in a mixed cluster a step stores its state with its activity, or fails and stores neither", async () => {
  const folder = await temporaryFolder();
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const flags = ["--store", store, "--workers", "--shards", "31", "--state-prefix", "orders/"];
  const older = await serve(folder, flags, [await LAST_RELEASE.binary()]);
  const newer = await serve(folder, flags);
  const client = connect(newer.url, LONG);
  atEnd(() => client.close());

  /** The errors of 20 orders, with a worker at this node. "": the order is stored. */
  const payAt = async ({ url }: { url: string }, name: string) => {
    await using _ = await attach(url, { ...LONG, actors: [Order], logger: silentLogger });
    await untilShardsShared(newer.url, 2);
    const errors = new Set<string>();
    for (const id of Array.from({ length: 20 }, (_, i) => name + i)) {
      const error = await client
        .actor(Order, id)
        .pay()
        .then(() => "", String);
      const { keys } = await client.keys({ prefix: `__activities/orders/${id}#` });
      const states = await client.get(`orders/${id}`);
      expect([states.length, keys.length]).toEqual(error === "" ? [1, 1] : [0, 0]);
      errors.add(error.replace(/.*(update all nodes|without a change).*/, "$1"));
    }
    return [...errors].sort();
  };
  expect(await payAt(newer, "a")).toEqual(["", "update all nodes"]);
  expect(await payAt(older, "b")).toEqual(["update all nodes", "without a change"]);
});
