// The last valid time that a client gives its writes, against real nodes.
import { expect, test } from "bun:test";
import { fromBinary } from "@bufbuild/protobuf";
import { connect, createClient } from "../../../src/client/index.ts";
import { LogTime } from "../../../src/client/transport/log-time.ts";
import { PutRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf, timestampOf } from "../../../src/rpc/timestamp.ts";
import { expectCode } from "../../kit/errors.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { shiftWallClock } from "../../kit/wall-clock.ts";

/** Starts a node in a process of its own, and returns its URL. */
const startNode = async (folder?: string) => (await serve(folder ?? (await testFolder()))).url;

/** A fetch that records its methods and the last valid time of each put. `replace` may respond instead of the node. */
function recorder(replace: (method: string) => Response | null = () => null) {
  const methods: string[] = [];
  const times: number[] = [];
  const recording = async (url: string, init: RequestInit) => {
    const method = url.slice(url.lastIndexOf("/") + 1);
    methods.push(method);
    if (method === "Put")
      times.push(microsOf(fromBinary(PutRequestSchema, init.body as Uint8Array).validUntil));
    return replace(method) ?? (await fetch(url, init));
  };
  return { methods, times, fetch: recording };
}

test("the client's time of day jumps ahead: its writes are valid no longer", async () => {
  const url = await startNode();
  const { times, fetch } = recorder();
  await using client = connect(url, { fetch });
  await client.put("k", "1");
  using _ = shiftWallClock(200_000);
  const { timestamp } = await client.put("k", "2");
  expect((times[1] as number) - timestamp).toBeWithin(0, 45e6 + 1);
});

test("an erasure that arrives after its last valid time is expired, and erases nothing", async () => {
  const { url } = await serve(await testFolder(), ["--state-prefix", "subs/"]);
  const client = createClient({ addresses: url });
  const { timestamp } = await client.put({ key: "subs/1", value: "{}" });
  const validUntil = timestampOf(microsOf(timestamp) - 1);
  await expectCode(client.eraseActor({ key: "subs/1", validUntil }), "expired");
  expect(await client.eraseActor({ key: "subs/1" })).toMatchObject({ hadState: true });
});

test("the caller's own last valid time has passed: each kind of write is expired, and writes nothing", async () => {
  const folder = await testFolder();
  for (const url of [await startNode(folder), await startNode(folder)]) {
    const client = createClient({ addresses: url });
    const { timestamp } = await client.put({ key: "late/k", value: "stays" });
    const late = { validUntil: timestampOf(microsOf(timestamp) - 1) };
    const put = { key: "late/k", value: "v" };
    await expectCode(client.put({ ...put, ...late }), "expired");
    await expectCode(client.put({ ...put, noAppend: true, ...late }), "expired");
    await expectCode(client.put({ ...put, directWrite: true, ...late }), "expired");
    await expectCode(client.transact({ puts: [put], ...late }), "expired");
    await expectCode(client.delete({ key: "late/k", ...late }), "expired");
    await expectCode(client.purge({ prefix: "late/", ...late }), "expired");
    expect((await client.get({ key: "late/k" })).entries).toMatchObject([{ value: "stays" }]);
  }
});

test("the client's clock is 5 % fast: a write is valid for at most 45 s, and a reading ends after 5 minutes", () => {
  let now = 0;
  const logTime = new LogTime({ now: () => now });
  logTime.update(1e15);
  now = 280_000 * 1.05;
  expect((logTime.validUntil() as number) - (1e15 + 280e6)).toBeWithin(40e6, 45e6);
  now = 300_001;
  expect(logTime.validUntil()).toBeNull();
});
