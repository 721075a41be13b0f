import type { CallOptions } from "@connectrpc/connect";
import type { Clock } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";

/** Milliseconds for which a cluster counts as free of the oldest release. It is short, since a rollback may bring one back. */
const TRUST_MS = 10_000;

/**
 * Finds out whether a node has the oldest release, 0.1.0 (3ca1cb9). Such a node would grant one permit to several holders
 * with the same owner, so a client asks before each permit with a named owner.
 */
export class OlderReleaseCheck {
  #trustsUntil = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Pick<Clock, "now">) {}

  /** Calls `Status`, unless a recent response has shown that no member has that release. */
  async isOldestRelease(client: HedgerowClient, call: CallOptions): Promise<boolean> {
    const sentAt = this.clock.now();
    if (sentAt < this.#trustsUntil) return false;
    // That release reports no settings, and the other nodes list it without a release.
    const { settings, members } = await client.status({}, call);
    if (settings === undefined) return true;
    if (members.every(({ release }) => release !== "")) this.#trustsUntil = sentAt + TRUST_MS;
    return false;
  }
}
