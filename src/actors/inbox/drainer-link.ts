import { errorFields, HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { Drainer, type DrainerOptions } from "./drainer.ts";
import { feedKeys } from "./key-feed.ts";
import type { KeyRunner } from "./key-runner.ts";
import type { KeyRequest, NamedKeys } from "./named-keys.ts";

/**
 * Milliseconds without a response of the drainer after which an owner finds its keys by itself. A dead drainer is
 * usually replaced before, so its death does not make all owners poll.
 */
export const CUT_OFF_MS = 10_000;

export interface DrainerLinkOptions extends Omit<DrainerOptions, "onChange"> {
  readonly runtime: Pick<Runtime, "clock" | "random">;
  readonly logger: Logger;
  /** This node's address. */
  readonly self: string;
  readonly runner: KeyRunner;
  /** Sends a request to the node with this address. */
  readonly take: (
    drainer: string,
    request: KeyRequest,
    signal: AbortSignal,
  ) => Promise<readonly NamedKeys[]>;
}

type OwnDrainer = Pick<Drainer, "checkOwners" | "stop">;

/** Takes an owner's keys from one drainer until `stop`. While that drainer is out of reach, the owner has its own. */
export class DrainerLink {
  readonly #stop = new AbortController();
  #reachedAt: number;
  #own: OwnDrainer | null = null;

  constructor(
    private readonly options: DrainerLinkOptions,
    readonly address: string,
  ) {
    this.#reachedAt = options.clock.now();
    const { signal } = this.#stop;
    void feedKeys({ ...options, signal, owner: options.self, take: (each) => this.#take(each) });
  }

  /** Call it every second, like the drainer's. */
  checkOwners(placementRevision: number): void {
    this.#own?.checkOwners(placementRevision);
  }

  stop(): void {
    this.#stop.abort();
    this.#own?.stop();
  }

  async #take(request: KeyRequest): Promise<readonly NamedKeys[]> {
    const { clock, take } = this.options;
    const { signal } = this.#stop;
    try {
      const keys = await take(this.address, request, signal);
      this.#onReached();
      return keys;
    } catch (error) {
      if (!signal.aborted && clock.now() - this.#reachedAt >= CUT_OFF_MS)
        this.#own ??= this.#drainOwnKeys(HedgerowError.from(error));
      throw error;
    }
  }

  #onReached(): void {
    this.#reachedAt = this.options.clock.now();
    this.#own?.stop();
    this.#own = null;
  }

  #drainOwnKeys(cause: HedgerowError): OwnDrainer {
    const { logger, self } = this.options;
    const onChange = (isDraining: boolean) => {
      const problem =
        "the node that finds queued calls does not respond, so this one finds its own";
      const fields = { node: this.address, ...errorFields(cause) };
      if (isDraining) logger.warn(`${problem}: check the network between them`, fields);
    };
    const drainer = new Drainer({ ...this.options, onChange });
    const stop = new AbortController();
    const take = (request: KeyRequest) => drainer.take(request);
    void feedKeys({ ...this.options, signal: stop.signal, owner: self, take });
    return {
      checkOwners: (placementRevision) => drainer.checkOwners(placementRevision),
      stop() {
        stop.abort();
        drainer.stop();
      },
    };
  }
}
