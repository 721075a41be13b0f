import { expect, test } from "bun:test";
import { createClient, HedgerowError } from "../../../src/client/index.ts";
import { connect } from "../../../src/client/node.ts";
import { CALL_BOUNDS } from "../../../src/concurrency/call-limiter.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import { atEnd } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { NOBODY, serving } from "./client-kit.ts";

const LIMIT = "too many streams: raise --max-streams";

/** A client whose node fails the first watches with these errors. The next watch has one batch. */
function clientOf(...errors: HedgerowError[]) {
  async function* watch({ signal }: { signal: AbortSignal }) {
    const error = errors.shift();
    if (error !== undefined) throw error;
    yield { entries: [], cursor: "1", synced: true };
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
  }
  const warnings: LogFields[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields = {}) => void warnings.push(fields) };
  const client = connect(serving({ watch: watch as never }), { logger });
  atEnd(() => client.close());
  return { client, warnings };
}

const refusals = () => [1, 2].map(() => new HedgerowError("overloaded", LIMIT));

test("a watch that a node refuses with overloaded logs the node's message once, and goes on", async () => {
  const { client, warnings } = clientOf(...refusals());
  for await (const batch of client.watch({ prefix: "k/" })) if (batch.synced) break;
  expect(warnings).toEqual([{ code: "overloaded", error: LIMIT }]);
});

test("a mirror that a node refuses with overloaded logs the node's message once, also after another failure", async () => {
  const { client, warnings } = clientOf(new HedgerowError("stopped", "restarting"), ...refusals());
  await using _ = await client.mirror("k/", { timeoutMs: 60_000 });
  expect(warnings).toEqual([{ prefix: "k/", code: "overloaded", error: LIMIT }]);
});

test("a handler's message does not queue behind the messages that wait for handlers", async () => {
  const replied = Promise.withResolvers<void>();
  let requests = 0;
  const client = createClient({
    ...{ addresses: [NOBODY], timeoutMs: 600_000 },
    async fetch() {
      if (++requests <= CALL_BOUNDS.running) await replied.promise;
      return new Response(new Uint8Array(), { headers: { "content-type": "application/proto" } });
    },
  });
  const outer = Array.from({ length: CALL_BOUNDS.running }, (_, i) =>
    client.sendToOwner({ key: `order ${i}` }),
  );
  await until(() => requests === CALL_BOUNDS.running);
  await client.sendToOwner({ key: "stock", callers: "order" });
  replied.resolve();
  await Promise.all(outer);
});
