import type { AttachHandlers } from "../api/attached-node.ts";
import { refuseWait } from "../api/checks/arguments.ts";
import { usageError } from "../errors.ts";
import { checkedPrefixes } from "../portable/actors/checked-prefixes.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { isObject, kindOf } from "../runtime/value-kinds.ts";
import {
  BOOLEAN_RULE,
  CALLBACK_RULE,
  type ConnectOptions,
  checkClientKinds,
  type OptionRule,
} from "./connect-options.ts";

export interface AttachOptions extends AttachHandlers, Omit<ConnectOptions, "addresses"> {
  /**
   * Returns at once, and attaches whenever the node is ready. Until then the process leads and owns nothing. Refusals
   * are logged, and the process tries again. If the cluster lacks an actor's prefix, the others are served. See `isReady`.
   * Excludes `waitMs` and `signal`. Default false.
   */
  readonly background?: boolean | undefined;
  /** Milliseconds that `attach` waits for a node that is starting. Default: 60,000, renewed while the node waits for its database. */
  readonly waitMs?: number | undefined;
  /** Ends that wait with `canceled`. Has no effect once `attach` has returned. */
  readonly signal?: AbortSignal | undefined;
}

const OPTIONS: Readonly<Record<Exclude<keyof AttachOptions, keyof ConnectOptions>, OptionRule>> = {
  onSend: CALLBACK_RULE,
  onBroadcast: CALLBACK_RULE,
  onStream: CALLBACK_RULE,
  onStreamBroadcast: CALLBACK_RULE,
  onKey: CALLBACK_RULE,
  keyStates: ['an object such as { "games/": keyState(…) }', isObject],
  actors: ["an array such as [Auction]", Array.isArray],
  onGap: CALLBACK_RULE,
  background: BOOLEAN_RULE,
  waitMs: ["a number of milliseconds above 0", (given) => typeof given === "number" && given > 0],
  signal: ["an AbortSignal", (given) => given instanceof AbortSignal],
};

/** Checks the arguments of `attach`, and groups its options. `wait` is null in the background. Throws `invalid_argument`. */
export function attachOptionsOf(
  address: unknown,
  options: unknown = {},
): { client: ConnectOptions; handlers: AttachHandlers; wait: CallOptions | null } {
  if (typeof address !== "string") {
    const fix = 'give one URL, of the node beside this process, such as "http://127.0.0.1:9090"';
    throw usageError(`attach: the address is ${kindOf(address)}: ${fix}`);
  }
  if (!isObject(options))
    throw usageError(`attach: options are ${kindOf(options)}: give an object`);
  checkClientKinds("attach", options, [address], OPTIONS);
  const {
    onSend,
    onBroadcast,
    onStream,
    onStreamBroadcast,
    onKey,
    keyStates,
    actors,
    onGap,
    background,
    waitMs,
    signal,
    ...client
  }: AttachOptions = options;
  checkedPrefixes("attach: ", { keyStates, actors });
  if (background) refuseWait("attach", { waitMs, signal });
  return {
    client: { ...client, addresses: address },
    handlers: { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, keyStates, actors, onGap },
    wait: background ? null : { timeoutMs: waitMs, signal },
  };
}
