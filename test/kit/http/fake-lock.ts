import type { LockLease, LockLeases } from "../../../src/claims/locks/lock-leases.ts";
import type { Locks } from "../../../src/claims/locks/locks.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { fakeNode } from "./fake-node.ts";
import { loneApi, loneParts } from "./lone-api.ts";
import { appFor, serveApp } from "./serve-node.ts";

export const TOKEN = "1735787045123456";

/** A node's only lock. After the test has aborted `lost`, its renewals fail with that reason. */
export class FakeLock {
  readonly lost = new AbortController();
  readonly counts = { acquisitions: 0, refusedRenewals: 0, releases: 0 };

  /** `beforeGrant` can delay or refuse an acquisition. */
  constructor(
    private readonly heldForMs: () => number,
    private readonly beforeGrant: (call: CallOptions) => Promise<void> = async () => {},
  ) {}

  /** Runs `use` with the URL of a listener that serves this lock. */
  async serve<T>(use: (url: string) => Promise<T>): Promise<T> {
    const [node, clock] = [fakeNode(), systemClock()];
    const parts = { ...loneParts(clock), locks: { leases: this.#leases() } as Locks };
    const listener = serveApp(appFor(node, { api: loneApi(node, clock, undefined, parts) }));
    try {
      return await use(listener.url);
    } finally {
      await listener.stop();
    }
  }

  #leases(): Pick<LockLeases, "acquire" | "renew" | "release"> {
    const { counts, lost } = this;
    const lease = (): LockLease => ({ token: TOKEN, heldForMs: this.heldForMs() });
    return {
      acquire: async (_, call) => {
        counts.acquisitions++;
        await this.beforeGrant(call);
        return lease();
      },
      renew: async () => {
        if (lost.signal.aborted) counts.refusedRenewals++;
        lost.signal.throwIfAborted();
        return { ...lease(), holdMs: this.heldForMs() };
      },
      release: async () => ++counts.releases > 0,
    };
  }
}
