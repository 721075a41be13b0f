// The state prefixes of others in the errors that a token with a scope gets.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { ConnectError } from "@connectrpc/connect";
import { HedgerowError } from "../../../../src/errors.ts";
import { ErrorDetailSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { visibleError } from "../../../../src/http/access/scoped-methods.ts";
import { deliverWithRetry } from "../../../../src/owners/calls-with-id.ts";
import { errorDetailOf, fromBatchError, toBatchError } from "../../../../src/rpc/errors.ts";
import { Operation } from "../../../../src/runtime/operation.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { failureOf } from "../../../kit/wait.ts";
import { by, type Holder, startScopedCluster } from "./scoped-cluster.ts";

/** All that a client gets of an error. */
function shownToScope(error: unknown): string {
  const visible = HedgerowError.from(visibleError(error));
  return `${visible.message} ${Bun.inspect(errorDetailOf(visible))}`;
}

test("neither the owner nor another node shows a scope the prefixes that have handlers, or those of the cluster", async () => {
  await using cluster = await startScopedCluster({
    store: `sqlite:${join(await testFolder(), "hedgerow.db")}`,
    shards: 7,
    statePrefixes: ["other/", "shop/carts/"],
    keyStates: { "other/": { initial: {}, onMessage: () => "" } },
  });
  for (const { listeners } of [cluster.leader, cluster.follower]) {
    const refusal = async (key: string, holder: Holder) => {
      const call = listeners.client("Connect").sendToOwner({ key }, by(holder));
      const error = ConnectError.from(await failureOf(call));
      return `${error.rawMessage} ${Bun.inspect(error.findDetails(ErrorDetailSchema))}`;
    };
    for (const key of ["shop/carts/7", "shop/x"]) {
      expect(await refusal(key, "full")).toContain("other/");
      expect(await refusal(key, "shop")).toContain("no_handler");
      expect(await refusal(key, "shop")).not.toContain("other/");
    }
  }
}, 120_000);

test("a listed part is hidden whatever its words, also after another node or error has passed it on", async () => {
  const facts = { foreignParts: [" beside other/"] };
  const error = new HedgerowError("no_handler", "none beside other/: add one", { facts });
  const forwarded = fromBatchError(toBatchError(error));
  const wrapped = new HedgerowError("unavailable", `no: ${error.message}`, { cause: forwarded });
  const errors = [new HedgerowError("outcome_unknown", "lost"), forwarded];
  using operation = new Operation(systemClock(), "sendToOwner", {}, 60_000);
  const retried = await failureOf(
    deliverWithRetry(operation, Infinity, () => Promise.reject(errors.shift())),
  );
  for (const each of [error, forwarded, wrapped, retried]) {
    expect(shownToScope(each)).toContain("none: add one");
    expect(shownToScope(each)).not.toContain("other/");
  }
});

test.each([' (the cluster has "other/", "shop/")', ', only for "other/" and 2 more'])(
  "%p is hidden in a handler's failure that quotes it",
  (part) => {
    const shown = shownToScope(new HedgerowError("handler_failed", `none${part}: add one`));
    expect(shown).toContain("none: add one");
    expect(shown).not.toContain("other/");
  },
);
