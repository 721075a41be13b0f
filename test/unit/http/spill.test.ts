import { afterEach, beforeEach, expect, test } from "bun:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { HedgerowError } from "../../../src/errors.ts";
import { SpillWriteRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { spillWrite } from "../../../src/http/api/spill.ts";
import type { HedgerowNode } from "../../../src/api/node.ts";
import type { SpillStore } from "../../../src/api/spill.ts";
import { stoppedReason } from "../../../src/http/connect/handlers.ts";
import type { Spill } from "../../../src/spill/spill.ts";
import { failureOf } from "../../kit/wait.ts";
import { spillOf } from "../../kit/spill.ts";

type Request = MessageInitShape<typeof SpillWriteRequestSchema>;

const records = [new Uint8Array(1)];
let spill: Spill;
let listener: AbortController;
beforeEach(() => {
  spill = spillOf();
  listener = new AbortController();
});
afterEach(() => spill.stop());

/** Calls SpillWrite with a stream of these requests. */
function write(requests: Iterable<Request> | AsyncIterable<Request>) {
  const node = {
    spill: (name, limits): SpillStore => spill.store(name, limits),
    findSpill: (name): SpillStore => spill.find(name),
  } as HedgerowNode;
  const messages = (async function* () {
    for await (const request of requests) yield create(SpillWriteRequestSchema, request);
  })();
  return spillWrite(node, spill, messages, { signal: listener.signal } as HandlerContext);
}

test("a stream that writes to one store and then names another one is rejected; its earlier records stay", async () => {
  const stores = (...names: string[]) => names.map((name) => ({ name, records }));
  const written = await write(stores("a", "", "a"));
  expect([written.records, written.created, written.store?.references]).toEqual([3n, true, 0]);
  expect((await write(stores("a"))).created).toBe(false);
  const error = await write(stores("a", "b")).catch((thrown: unknown) => thrown);
  expect(HedgerowError.is(error, "invalid_argument")).toBe(true);
  expect(String(error)).toContain("records of this call that were written, and stay: 1");
  expect([spill.find("a").count, spill.size]).toEqual([5, 1]);
});

const ENDS_WITH_NODE = "ends with all its records: write it again at another node";

test.each([
  [
    "the store is closed",
    () => spill.find("a").close(),
    "not_found",
    "was closed: create it again",
  ],
  ["the node stops", () => spill.stop(), "stopped", ENDS_WITH_NODE],
  ["the listener stops", () => listener.abort(stoppedReason()), "stopped", ENDS_WITH_NODE],
] as [string, () => unknown, string, string][])(
  "if %s during a stream, the error does not say that records stay",
  async (_, end, code, message) => {
    const requests = async function* (): AsyncGenerator<Request> {
      yield { name: "a", records };
      await end();
      yield { records };
    };
    const error = await write(requests()).catch((thrown) => thrown);
    expect([error.code, error.message.endsWith(message)]).toEqual([code, true]);
  },
);

test.each([
  [{ memoryBytes: 1n }, "limits.memoryBytes 67108864, not 1"],
  [{ diskBytes: 1n }, "limits.diskBytes 67108864, not 1"],
  [{ expiry: { seconds: 9n } }, "limits.expiry 30s, not 9s"],
  [
    { expiry: { nanos: 50_000_000 } },
    "limits.expiry 0.05s: give whole milliseconds, 0.1s to 86400s",
  ],
])(
  "if limits are invalid or not the store's, the error names the field: %p",
  async (limits, message) => {
    spill.store("a");
    expect(String(await failureOf(write([{ name: "a", limits }])))).toContain(message);
  },
);

test("a node that has begun to stop appends to its stores, and creates no new one", async () => {
  await write([{ name: "a" }]);
  spill.leave();
  expect(await write([{ name: "a", records: [new Uint8Array(1)] }])).toMatchObject({ records: 1n });
  await expect(write([{ name: "b" }])).rejects.toMatchObject({ code: "unavailable" });
});
