import { expect, spyOn, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { EventLoopBudget } from "../../../../src/concurrency/event-loop-budget.ts";
import { GetRequestSchema, HedgerowService } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { entryToWire } from "../../../../src/http/api/log-reads.ts";
import type { PeerRoute } from "../../../../src/rpc/port.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { ConnectionLane } from "../../../../src/store/postgres/connection/connection-lane.ts";
import { keyHash } from "../../../../src/store/postgres/sql.ts";
import { loneApi } from "../../../kit/http/lone-api.ts";
import { startServedCluster } from "../../../kit/http/served-cluster.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";

const KEYS = ["plain", "replaced", "deleted", "purged", "with a ttl", "large", "missing"];

describeWithPostgres("a client's Get of the newest version", () => {
  test("shares a statement with others, and returns what the history begins with", async () => {
    const tables = { lockTable: "shared_reads_lock", logTable: "shared_reads_log" };
    await using cluster = await startServedCluster({
      store: (await sharedPostgres()).url,
      ...tables,
    });
    const { node } = cluster.follower;
    for (const key of KEYS.slice(0, -1)) await node.put(key, "old");
    await node.put("plain", "new");
    await node.put("replaced", "new", { noAppend: true });
    await node.delete("deleted");
    await node.purge("purged");
    await node.put("with a ttl", "new", { ttl: "1h" });
    await node.put("large", "x".repeat(1_500_000));
    const heads = await Promise.all(
      KEYS.map(async (key) => (await node.getPage(key, { limit: -1 })).entries.slice(0, 1)),
    );

    // Calls the handler itself, so that all calls arrive in one turn.
    const { routes } = loneApi(node, systemClock());
    const get = routes.find(({ method }) => method === HedgerowService.method.get) as PeerRoute;
    const call = { timeoutMs: 10_000, headers: new Headers() };
    const hashes = KEYS.map((key) => keyHash(key));
    // On a busy machine the turn's time would run out, and the remaining calls would wait for the next turn.
    using _ = spyOn(EventLoopBudget.prototype, "hasTime").mockReturnValue(true);
    using read = spyOn(ConnectionLane.prototype, "read");
    for (const fields of [{}, { limit: 1n }, { pageToken: "" }]) {
      read.mockClear();
      const replies = await Promise.all(
        KEYS.map((key) => get.handle(create(GetRequestSchema, { key, ...fields }), call)),
      );
      const showsTombstones = "limit" in fields;
      expect(replies).toEqual(
        heads.map((head) => ({
          entries: head.filter(({ deleted }) => showsTombstones || !deleted).map(entryToWire),
          ...("pageToken" in fields && { nextPageToken: "" }),
        })),
      );
      const statements = read.mock.calls.filter(([, , , values = []]) =>
        values.flat().some((value) => hashes.includes(value as string)),
      );
      expect(statements.length).toBe(1);
    }
  });
});
