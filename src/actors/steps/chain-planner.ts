import type { ChainedStep } from "../../api/step-runner.ts";
import type { StepMessage } from "../../owners/key-messages.ts";
import type { JoinableCall } from "../../owners/waiting-calls.ts";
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
/** Milliseconds of a delivery above which its methods may be slow. Only a chain's result tells a handler's time from that of its trip. */
const SLOW_TRIP_MS = 100;
/** Maximum calls of a slow method that join no chain. */
const MAX_LONE_CALLS = 16;
const NONE: readonly JoinableCall[] = [];

/** Chooses the waiting calls that follow a step in its chain. */
export class ChainPlanner {
  /** The number of followers to offer, for the keys whose last chain ran only some of them. */
  readonly #lengths = new RecentMap<string, number>(MAX_REMEMBERED);
  /**
   * The methods that may be slow, by prefix and name. They follow no other method, whose reply they would delay. For this
   * number of calls they also follow none of their own. After that, a chain measures them again.
   */
  readonly #slowMethods = new RecentMap<string, number>(MAX_REMEMBERED);

  /** The calls at the front of the key's queue that may follow `head`. */
  followersOf(prefix: string, head: StepMessage): readonly JoinableCall[] {
    if (head.call.runsAlone) return NONE;
    const maxLength = this.#lengths.get(head.context.key) ?? MAX_CHAIN_CALLS - 1;
    const followers: JoinableCall[] = [];
    let ids: Set<string> | undefined;
    let bytes = head.call.data.length;
    for (const waiting of head.waitingCalls()) {
      const { data, callId, runsAlone } = waiting.call;
      bytes += data.length;
      if (runsAlone || bytes > MAX_CHAIN_BYTES) break;
      if (!this.#mayFollow(prefix, head.call.data, data)) break;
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
      const data = messages[i] as Uint8Array;
      const loneCalls = Math.min(MAX_LONE_CALLS, Math.floor(durationMs / MAX_CHAIN_MS));
      if (loneCalls > 0) this.#slowMethods.set(methodOf(prefix, data), loneCalls);
      else this.#countCall(prefix, data, true);
    }
  }

  /** Called when only the first call has run, as in a process of 0.11.0 or behind `--on-key`. */
  onIgnoredFollowers(key: string): void {
    this.#lengths.set(key, 1);
  }

  /** Learns from a delivery of these messages that has given no chain's result: a lone call, or a chain that has failed. */
  onTrip(prefix: string, messages: readonly Uint8Array[], tripMs: number): void {
    for (const data of messages) {
      if (tripMs > SLOW_TRIP_MS) {
        const method = methodOf(prefix, data);
        if (!this.#slowMethods.has(method)) this.#slowMethods.set(method, 0);
      }
      if (messages.length === 1) this.#countCall(prefix, data, tripMs <= MAX_CHAIN_MS);
    }
  }

  #mayFollow(prefix: string, first: Uint8Array, data: Uint8Array): boolean {
    if (this.#slowMethods.size === 0) return true;
    const method = methodOf(prefix, data);
    const loneCalls = this.#slowMethods.get(method);
    return loneCalls === undefined || (loneCalls === 0 && method === methodOf(prefix, first));
  }

  #countCall(prefix: string, data: Uint8Array, wasFast: boolean): void {
    if (this.#slowMethods.size === 0) return;
    const method = methodOf(prefix, data);
    const loneCalls = this.#slowMethods.get(method) ?? 0;
    if (loneCalls > 0) this.#slowMethods.set(method, loneCalls - 1);
    else if (wasFast) this.#slowMethods.delete(method);
  }
}

function methodOf(prefix: string, data: Uint8Array): string {
  return `${stepNameOf({ data })} ${prefix}`;
}
