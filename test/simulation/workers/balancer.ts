import type { DescMethod, Message } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../src/errors.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Core } from "../../../src/node/core.ts";
import { refusedAtStopError } from "../../../src/rpc/server.ts";
import { type Endpoint, isListening, refusedError } from "../attach/node-endpoint.ts";
import { NodeApi } from "../cuts/node-api.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";

const { watchAttachment } = HedgerowService.method;

/**
 * A load balancer that sends each request to a random node, where the real handlers of the client API serve it. It has no
 * health checks, so paused and stopping nodes get their share too.
 */
export class Balancer {
  /** The nodes that get no new requests. */
  readonly excluded = new Set<SimulatedNode>();
  readonly #machine: Machine;
  readonly #prng: Prng;
  readonly #apis = new WeakMap<Core, NodeApi>();

  constructor(private readonly cluster: SimulatedCluster) {
    this.#machine = new Machine(cluster.scheduler);
    this.#prng = cluster.prng.fork();
  }

  /** Connects to `preferred` if that listens, and else to any node. Throws `unavailable` if none listens. */
  connect(preferred?: SimulatedNode): Endpoint {
    const listening = this.cluster.nodes.filter(isListening);
    const open = listening.filter((node) => !this.excluded.has(node));
    const chosen = preferred && listening.includes(preferred) ? preferred : this.#prng.pick(open);
    if (chosen === undefined) throw refusedError();
    const node = { ...chosen };
    return {
      machine: this.#machine,
      core: node.core,
      serve: async (called, request, timeoutMs) => {
        const { signal } = new AbortController();
        const [response] = await Array.fromAsync(
          this.#pass(node, called, request, timeoutMs, signal),
        );
        return response;
      },
      watch: (request, signal) => this.#pass(node, watchAttachment, request, Infinity, signal),
    };
  }

  /** Yields the node's responses. Fails if its process ends before them. */
  async *#pass(
    node: SimulatedNode,
    called: DescMethod,
    request: Message,
    timeoutMs: number,
    signal: AbortSignal,
  ): AsyncGenerator<unknown> {
    const { core, machine } = node;
    if (!machine.alive) throw refusedError();
    const reset = Promise.withResolvers<never>();
    const onKilled = () => reset.reject(new HedgerowError("outcome_unknown", "connection reset"));
    const left = new AbortController();
    signal.addEventListener("abort", () => machine.arrive(() => left.abort()));
    machine.onKilled.add(onKilled);
    try {
      await Promise.race([reset.promise, new Promise<void>((run) => machine.arrive(run))]);
      if (signal.aborted) left.abort();
      if (!core.running && !isSpared(core, request)) throw refusedAtStopError();
      const api = this.#apis.getOrInsertComputed(core, () => new NodeApi(node));
      const responses = api.serve(called, request, timeoutMs, left.signal);
      for (;;) {
        const { done, value } = await Promise.race([reset.promise, responses.next()]);
        if (done) return;
        yield value;
      }
    } finally {
      machine.onKilled.delete(onKilled);
    }
  }
}

/** Whether a stopping node still serves the request, as `Dismissal` decides. */
function isSpared({ attachServer }: Core, request: Message): boolean {
  const { attachment } = request as { attachment?: string };
  return attachment !== undefined && attachServer?.isAttached(attachment) === true;
}
