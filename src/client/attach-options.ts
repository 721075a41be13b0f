import type { AttachHandlers } from "../api/attached-node.ts";
import { refuseWait } from "../api/checks/arguments.ts";
import { usageError } from "../errors.ts";
import { MAX_ACTIVITY_GRACE_MS } from "../portable/actors/activity-limits.ts";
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
  /**
   * Milliseconds that `close` gives running activities before it aborts their signals. An attempt that ends so does not count,
   * and runs again elsewhere. Default 20,000, which fits the 30 s of Kubernetes.
   */
  readonly activityGraceMs?: number | undefined;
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
  activityGraceMs: [
    `a number of milliseconds from 0 to ${MAX_ACTIVITY_GRACE_MS}`,
    (given) => typeof given === "number" && given >= 0 && given <= MAX_ACTIVITY_GRACE_MS,
  ],
  signal: ["an AbortSignal", (given) => given instanceof AbortSignal],
};

/** Checks the arguments of `attach`, and groups its options. `wait` is null in the background. Throws `invalid_argument`. */
export function attachOptionsOf(
  address: unknown,
  options: unknown = {},
): {
  client: ConnectOptions;
  handlers: AttachHandlers;
  wait: CallOptions | null;
  activityGraceMs: number | undefined;
} {
  const addresses = [address].flat();
  if (!addresses.every((url) => typeof url === "string")) {
    const fix = 'give a URL such as "http://127.0.0.1:9090", or for a worker an array of URLs';
    throw usageError(`attach: the address is ${kindOf(address)}: ${fix}`);
  }
  if (!isObject(options))
    throw usageError(`attach: options are ${kindOf(options)}: give an object`);
  checkClientKinds("attach", options, addresses, OPTIONS);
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
    activityGraceMs,
    ...client
  }: AttachOptions = options;
  const prefixes = checkedPrefixes("attach: ", { keyStates, actors });
  const hasSidecarWork = [onSend, onBroadcast, onStream, onStreamBroadcast, onKey].some(Boolean);
  if (addresses.length > 1 && (hasSidecarWork || prefixes.size === 0)) {
    const problem =
      "only a worker, which has actors or keyStates and no other handler, takes several addresses";
    throw usageError(`attach: ${problem}: give only the URL of the node beside this process`);
  }
  if (background) refuseWait("attach", { waitMs, signal });
  return {
    client: { ...client, addresses },
    handlers: { onSend, onBroadcast, onStream, onStreamBroadcast, onKey, keyStates, actors, onGap },
    wait: background ? null : { timeoutMs: waitMs, signal },
    activityGraceMs,
  };
}
