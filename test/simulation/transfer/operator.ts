import { spyOn } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import * as clients from "../../../src/cli/client.ts";
import type { HedgerowClient } from "../../../src/client/api.ts";
import type { AnyCommandSpec } from "../../../src/cli/command.ts";
import exportCommand from "../../../src/cli/transfer/export.ts";
import importCommand from "../../../src/cli/transfer/import.ts";
import { HedgerowError } from "../../../src/errors.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { entryToWire } from "../../../src/http/api/log-reads.ts";
import type { Log } from "../../../src/keys/log.ts";
import { timestampOf } from "../../../src/rpc/timestamp.ts";
import { cliKit } from "../../kit/cli/cli-kit.ts";
import type { Story } from "../scenarios/world.ts";
import { isUp, type SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";

const TIMEOUT_MS = 4_000;
/** Maximum delay of a transaction in milliseconds. Alarms fire between the batches of an import. */
const MAX_DELAY_MS = 400;
/** Milliseconds before a failed command runs again. */
const RERUN_MS = 300;
const MAX_COMMAND_MS = 300_000;
const FLAGS = { timeout: TIMEOUT_MS, prefix: "", leaseTtl: null };

/** Runs the real `export` and `import` against a simulated cluster, again and again until they succeed. */
export class Operator {
  /** The stderr of all runs. */
  remarks = "";
  failedRuns = 0;
  readonly #prng: Prng;
  readonly #machine: Machine;

  constructor(private readonly story: Story) {
    this.#prng = story.cluster.prng.fork();
    this.#machine = new Machine(story.cluster.scheduler);
  }

  export(prefix: string): string {
    return this.#untilSuccess(exportCommand, { prefix }, "");
  }

  import(file: string, replace = false): void {
    this.#untilSuccess(importCommand, { replace }, file);
  }

  /** Returns the stdout. */
  #untilSuccess(command: AnyCommandSpec, flags: object, stdin: string): string {
    const { story } = this;
    for (const deadline = story.now + MAX_COMMAND_MS; ; story.pass(RERUN_MS)) {
      const node = this.#prng.pick(story.cluster.nodes);
      if (!isUp(node) || !node.core.running) {
        if (story.now > deadline) throw new Error(`${node.address} still does not run`);
        this.#restartIfAllFailed();
        continue;
      }
      const client = this.#clientOf({ ...node });
      using _ = spyOn(clients, "withBulkClient").mockImplementation((_, __, use) =>
        use(client, client),
      );
      const { context, written } = cliKit([]);
      const simulated = {
        ...context,
        runtime: { clock: this.#machine, random: this.#prng },
        stdin: () => streamOf(stdin),
      };
      const run: Promise<unknown> = command.run(simulated, { ...FLAGS, ...flags }, ["-"]);
      const { error } = story.outcome(run, MAX_COMMAND_MS);
      this.remarks += written.stderr;
      if (error === null) return written.stdout;
      if (error.code === "internal" || story.now > deadline) throw error;
      this.failedRuns++;
    }
  }

  /** A start during an outage of the database ends the process. The simulation restarts it only after the faults. */
  #restartIfAllFailed(): void {
    const { cluster } = this.story;
    if (cluster.nodes.some(({ startError }) => startError === null)) return;
    for (const node of cluster.nodes) cluster.restart(node);
  }

  /** The calls of both commands. Unlike the real client it retries nothing, so each fault interrupts the command. */
  #clientOf({ core, machine }: SimulatedNode): HedgerowClient {
    const { scheduler, databaseMachine } = this.story.cluster;
    const call = <T>(work: (log: Log) => Promise<T>, maxDelayMs = 2) =>
      new Promise<T>((resolve, reject) => {
        scheduler.after(this.#prng.between(0, maxDelayMs), () =>
          machine.arrive(() => void Promise.try(work, core.log).then(resolve, reject)),
        );
        scheduler.after(TIMEOUT_MS, () => reject(new HedgerowError("timeout", "no response")));
      });
    const client = {
      status: async () => ({ logTime: timestampOf(databaseMachine.wallMicros()) }),
      listQueuedCalls: async () => ({ calls: [], next: "" }),
      statePrefixes: () => call(async (log) => ({ prefixes: log.statePrefixes.all() })),
      get: ({ key }: wire.GetRequest) =>
        call(async (log) => ({ entries: (await log.get(key)).map(entryToWire) })),
      list: ({ prefix, pageToken }: wire.ListRequest) =>
        call(async (log) => {
          const { entries, nextPageToken } = await log.reader.list({ prefix, pageToken });
          return { entries: entries.map(entryToWire), nextPageToken: nextPageToken ?? "" };
        }),
      transact: (request: wire.TransactRequest) =>
        call(async (log) => {
          const { conditions, puts } = create(wire.TransactRequestSchema, request);
          const put = puts.map(({ key, value, ttl }) => ({
            key,
            value,
            ttl: ttl && durationMs(ttl),
          }));
          const { timestamp } = await log.writer.transact({ if: conditions, put });
          return { timestamp: timestampOf(timestamp) };
        }, MAX_DELAY_MS),
      async *watchPrefix({ prefix, cursor }: wire.WatchPrefixRequest) {
        const ended = new AbortController();
        const options = { prefix, cursor: cursor || undefined, signal: ended.signal };
        try {
          const batches = await call(async (log) =>
            log.reader.watchPrefix(options)[Symbol.asyncIterator](),
          );
          for (;;) {
            const { done, value } = await call(() => batches.next());
            if (done) return;
            yield { ...value, entries: value.entries.map(entryToWire) };
          }
        } finally {
          ended.abort();
        }
      },
    };
    return client as unknown as HedgerowClient;
  }
}

/** The stream of a Blob would wait for the real event loop. */
function streamOf(text: string): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start(controller) {
      controller.enqueue(Buffer.from(text));
      controller.close();
    },
  });
}
