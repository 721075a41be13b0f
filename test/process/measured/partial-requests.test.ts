// Slow uploads at a node with the manifests' memory limit, in a real cgroup.
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/node.ts";
import { SpillWriteRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { PartialRequests, STREAM_FORMS, UNARY_FORMS } from "../../kit/http/partial-requests.ts";
import { MemoryLimit, missingForMemoryLimits } from "../../kit/memory-limit.ts";
import { freePort } from "../../kit/ports.ts";
import { describeUnless } from "../../kit/root.ts";

const REQUESTS = 150;
const records = Array.from({ length: 35 }, () => new Uint8Array(1e5));
const MESSAGE = toBinary(
  SpillWriteRequestSchema,
  create(SpillWriteRequestSchema, { name: "a", records }),
);

const CASES = [
  ["SpillWrite", "gRPC", STREAM_FORMS.gRPC],
  ["SpillWrite", "Connect", STREAM_FORMS.Connect],
  ["SpillWrite", "Connect in HTTP/1.1", STREAM_FORMS["Connect in HTTP/1.1"]],
  ["StreamToLeader", "gRPC-Web", STREAM_FORMS["gRPC-Web"]],
  ["FinishDeliveries", "gRPC", UNARY_FORMS.gRPC],
  ["FinishDeliveries", "Connect with a length", UNARY_FORMS["Connect with a length"]],
  ["BatchClaims", "Connect", STREAM_FORMS.Connect],
  ["Put", "gRPC", UNARY_FORMS.gRPC],
] as const;

describeUnless(missingForMemoryLimits(), `${REQUESTS} stalled requests of 3.5 MB at 512Mi`, () => {
  test.each(CASES)(
    "of %s in %s kill no node, and cost no lock its lease",
    async (method, _, form) => {
      const limit = new MemoryLimit(512);
      atEnd(() => limit[Symbol.dispose]());
      const grpc = `127.0.0.1:${freePort()}`;
      const flags = ["--spill-memory", "128MiB", "--grpc-addr", grpc];
      const { url } = await serve(await temporaryFolder(), flags, [...limit.prefix, ...PROGRAM]);
      const cluster = connect(url);
      atEnd(() => cluster.close());
      const writer = (await cluster.spill("full")).writer();
      for (let i = 0; i < 1_250; i++) await writer.append(new Uint8Array(1e5).fill(i));
      await writer.flush();

      using partial = new PartialRequests({ http: url, grpc: `http://${grpc}` });
      const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
        partial.send(method, form, REQUESTS, MESSAGE);
        for (let i = 0; i < 32; i++) {
          await cluster.put("k", `${i}`);
          await Bun.sleep(250);
        }
        expect(signal.aborted).toBe(false);
      };
      await cluster
        .withLock("held", work, { leaseMs: 5_000 })
        .finally(() => console.log(`peak memory ${limit.peakMib} MiB`));
      await writer.close();
    },
  );
});
