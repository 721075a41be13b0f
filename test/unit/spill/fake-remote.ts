import { HedgerowError } from "../../../src/errors.ts";
import type { RemoteLocation, RemoteSegments } from "../../../src/spill/catalog.ts";
import type { RemoteLeases } from "../../../src/spill/remote/remote-leases.ts";
import type { ArrowSegment } from "../../../src/spill/arrow-segment.ts";
import type { StoreOptions } from "../../../src/spill/local-spill-store.ts";
import { localStore } from "../../kit/spill.ts";

/** A segment that is being sent. */
export interface Put {
  readonly sealed: ArrowSegment;
  /** Stores the segment's current bytes. */
  keep(): void;
  refuse(): void;
}

/** Other nodes, whose responses the test chooses. */
export class FakeRemoteSegments implements RemoteSegments {
  readonly waiting: Put[] = [];
  readonly kept = new Map<number, Uint8Array>();
  /** Delivers fetched bytes. Default: all at once. */
  bring: (bytes: Uint8Array, into: Uint8Array, onBytes: (end: number) => void) => void = (
    bytes,
    into,
    onBytes,
  ) => {
    into.set(bytes);
    onBytes(bytes.length);
  };
  #ids = 0;

  put(sealed: ArrowSegment, signal: AbortSignal): Promise<RemoteLocation> {
    return new Promise((resolve, reject) => {
      const end = (settle: () => void) => {
        const at = this.waiting.indexOf(put);
        if (at >= 0) this.waiting.splice(at, 1);
        settle();
      };
      const put: Put = {
        sealed,
        keep: () => {
          const id = this.#ids++;
          this.kept.set(id, new Uint8Array(Buffer.concat(sealed.pieces)));
          const { layout } = sealed;
          end(() => resolve({ tier: "remoteMemory", host: "a:1", id, layout }));
        },
        refuse: () =>
          end(() => reject(new HedgerowError("no_space", "no other node has capacity"))),
      };
      this.waiting.push(put);
      signal.addEventListener("abort", () => end(() => reject(signal.reason as Error)));
    });
  }

  async fetch(
    { id }: RemoteLocation,
    into: Uint8Array,
    _: AbortSignal | undefined,
    onBytes: (end: number) => void = () => {},
  ): Promise<void> {
    this.bring(this.kept.get(id) as Uint8Array, into, onBytes);
  }

  forget({ id }: RemoteLocation): void {
    this.kept.delete(id);
  }

  free(): void {
    this.kept.clear();
  }
}

/** A store that uses these segments, and its node's budgets. */
export function storeBeside(
  remote: FakeRemoteSegments,
  limits: Parameters<typeof localStore>[0],
  options: Partial<StoreOptions> = {},
) {
  const leases = { store: () => remote } as unknown as RemoteLeases;
  return localStore(limits, { ...options, leases });
}
