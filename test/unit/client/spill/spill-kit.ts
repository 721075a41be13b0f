import { create } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { OpenWriters } from "../../../../src/client/spill/open-writers.ts";
import { RemoteSpillStore } from "../../../../src/client/spill/remote-spill-store.ts";
import { CallGate } from "../../../../src/concurrency/call-gate.ts";
import { SpillStatusSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { type LogFields, silentLogger } from "../../../../src/observe/logger.ts";
import { ScriptedTransfers } from "../scripted-transfers.ts";

export const STATUS = create(SpillStatusSchema, {
  name: "lines",
  handle: "hedgerow-spill:1",
  maxRecordBytes: 2 ** 21,
  limits: { expiry: durationFromMs(3_000) },
});
/** A third of the store's expiry. */
export const IDLE_MS = 1_000;

export function scriptedStore() {
  const calls = new ScriptedTransfers();
  const warnings: (LogFields | undefined)[] = [];
  const writers = new OpenWriters({ ...silentLogger, warn: (_, fields) => warnings.push(fields) });
  const store = new RemoteSpillStore({ calls, writers, inFlight: new CallGate() }, STATUS);
  return { calls, store, writers, warnings };
}
