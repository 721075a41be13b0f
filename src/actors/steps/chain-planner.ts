import type { ChainedStep } from "../../api/step-runner.ts";
import type { StepMessage } from "../../owners/key-messages.ts";
import type { WaitingCall } from "../../owners/waiting-calls.ts";
import {
  MAX_CHAIN_BYTES,
  MAX_CHAIN_CALLS,
  MAX_CHAIN_MS,
} from "../../portable/actors/chain-limits.ts";
import { stepNameOf } from "../../portable/actors/step-names.ts";
import { RecentMap } from "../../runtime/recent-map.ts";

/** Maximum calls with an id in a chain. A leader of 0.11.0 commits at most 100 keys at once. */
const MAX_CHAIN_IDS = 80;
/** Maximum keys whose chains' lengths are remembered, and maximum slow methods. */
const MAX_REMEMBERED = 4_096;
/** The part of a method's last long duration that still counts after a further call. */
const DECAY = 0.8;
const NONE: readonly WaitingCall[] = [];

/** Chooses the waiting calls that follow a step in its chain. */
export class ChainPlanner {
  /** The number of followers to offer, for the keys whose last chain ran only some of them. */
  readonly #lengths = new RecentMap<string, number>(MAX_REMEMBERED);
  /** The recent milliseconds of the methods that would delay the replies before them, by prefix and name. */
  readonly #slowMethods = new RecentMap<string, number>(MAX_REMEMBERED);

  /** The calls at the front of the key's queue that may follow `head`. */
  followersOf(prefix: string, head: StepMessage): readonly WaitingCall[] {
    if (head.call.runsAlone) return NONE;
    const maxLength = this.#lengths.get(head.context.key) ?? MAX_CHAIN_CALLS - 1;
    const followers: WaitingCall[] = [];
    let ids: Set<string> | undefined;
    let bytes = head.call.data.length;
    for (const waiting of head.waitingCalls()) {
      const { data, callId, runsAlone } = waiting.call;
      bytes += data.length;
      if (runsAlone || bytes > MAX_CHAIN_BYTES || this.#isSlow(prefix, data)) break;
      if (callId !== undefined) {
        ids ??= new Set(head.call.callId && [head.call.callId.id]);
        if (ids.has(callId.id) || ids.size >= MAX_CHAIN_IDS) break;
        ids.add(callId.id);
      }
      if (followers.push(waiting) >= maxLength) break;
    }
    return followers;
  }

  /** Learns from a chain of these messages, of which `steps` have run. An actor that is not pure ends each at its first change. */
  onChain(
    prefix: string,
    key: string,
    messages: readonly Uint8Array[],
    steps: readonly ChainedStep[],
  ): void {
    const length = this.#lengths.get(key);
    if (steps.length < messages.length) this.#lengths.set(key, 2 * steps.length - 1);
    else if (length !== undefined && 4 * length >= MAX_CHAIN_CALLS) this.#lengths.delete(key);
    else if (length !== undefined) this.#lengths.set(key, Math.max(length, 4 * steps.length));
    for (const [i, { durationMs }] of steps.entries()) {
      if (durationMs <= MAX_CHAIN_MS && this.#slowMethods.size === 0) continue;
      const method = methodOf(prefix, messages[i] as Uint8Array);
      this.#record(method, Math.max(durationMs, DECAY * (this.#slowMethods.get(method) ?? 0)));
    }
  }

  /** Called when only the first call has run, as in a process of 0.11.0 or behind `--on-key`. */
  onIgnoredFollowers(key: string): void {
    this.#lengths.set(key, 1);
  }

  /** Learns from a call without followers. `roundTripMs` includes its way, so it shows only that a method is fast. */
  onLoneCall(prefix: string, data: Uint8Array, roundTripMs: number): void {
    if (this.#slowMethods.size === 0) return;
    const method = methodOf(prefix, data);
    const recentMs = this.#slowMethods.get(method) ?? 0;
    if (roundTripMs < recentMs) this.#record(method, Math.max(roundTripMs, DECAY * recentMs));
  }

  #isSlow(prefix: string, data: Uint8Array): boolean {
    return this.#slowMethods.size > 0 && this.#slowMethods.has(methodOf(prefix, data));
  }

  #record(method: string, ms: number): void {
    if (ms > MAX_CHAIN_MS) this.#slowMethods.set(method, ms);
    else this.#slowMethods.delete(method);
  }
}

function methodOf(prefix: string, data: Uint8Array): string {
  return `${stepNameOf({ data })} ${prefix}`;
}
