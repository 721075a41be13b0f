import type { MessageHandler } from "../api/messages.ts";
import type { KeyHandler } from "../api/owners.ts";
import {
  type AlarmPolicies,
  DEFAULT_ALARM_TIMEOUT_MS,
  type StepRunner,
} from "../api/step-runner.ts";
import { usageError } from "../errors.ts";
import { SERVICE_BOUNDS } from "../messaging/service-bounds.ts";
import { isLoopbackUrl } from "../runtime/hosts.ts";
import { pollForChanges } from "../runtime/poll-for-changes.ts";
import { readSecretFile } from "../runtime/secret-file.ts";
import { Callback, type CallbackOptions } from "./callback.ts";
import { parseKeys } from "./signature.ts";

const KEY_FLAG = "--callback-key-file";
const KEYS_FLAG = "--callback-keys";
/** Interval at which the key file is read again, in milliseconds. */
export const RELOAD_KEYS_MS = 5_000;
/** Default concurrent requests. Each key with a slow handler occupies one. */
const CONCURRENCY = { send: 12, broadcast: 12, key: SERVICE_BOUNDS.running } as const;

export interface CallbacksOptions extends Pick<
  CallbackOptions,
  "nodeHeaders" | "statePrefixes" | "graceMs" | "maxReplyBytes" | "runtime" | "logger"
> {
  /** null: the service does not get messages of this kind. */
  readonly onSend: URL | null;
  readonly onBroadcast: URL | null;
  readonly onKey: URL | null;
  /** Milliseconds that the service may take for an alarm. Default 30,000. */
  readonly alarmTimeoutMs?: number;
  /** Maximum concurrent alarms, by prefix. Default 192. */
  readonly alarmLimits?: ReadonlyMap<string, number>;
  /** The service's named alarms, by prefix. Default: none. */
  readonly namedAlarms?: ReadonlyMap<string, AlarmPolicies | undefined>;
  /** The version of the service's states, by prefix. Default 1. */
  readonly stateVersions?: ReadonlyMap<string, number>;
  /** null: requests are signed only with `keyLines`. */
  readonly keyFile: string | null;
  /** The lines of a key file, in its place. Default: none. */
  readonly keyLines?: string | null;
  /** Maximum concurrent requests of each kind; null: the defaults. */
  readonly concurrency: number | null;
  /** Maximum concurrent fetches of this process. */
  readonly fetchLimit: number;
}

/** Handlers that forward messages to a service in another process, until `close`. */
export interface Callbacks {
  readonly handlers: {
    readonly onSend?: MessageHandler;
    readonly onBroadcast?: MessageHandler;
    readonly onKey?: KeyHandler;
  };
  /** Sends the steps of keys with a state to the URL of `onKey`, if there is one. */
  readonly stepRunner?: StepRunner | undefined;
  close(): void;
}

/** Throws `invalid_argument` for an invalid key file, for another host without a key, and for more requests than the process can make. */
export async function openCallbacks(options: CallbacksOptions): Promise<Callbacks> {
  const { onSend, onBroadcast, onKey, logger } = options;
  const { runtime, nodeHeaders, graceMs, maxReplyBytes } = options;
  const concurrency = concurrencyOf(options);
  const keys = await openKeys(options);
  const remote = [onSend, onBroadcast, onKey].find((url) => url !== null && !isLoopbackUrl(url));
  if (keys === null && remote) {
    const fix = `give ${KEY_FLAG} or HEDGEROW_CALLBACK_KEYS to sign them`;
    throw usageError(`the service at ${remote.host} could not know who sends it messages: ${fix}`);
  }
  const callbacks: Callback[] = [];
  const callbackOf = (kind: CallbackOptions["kind"], url: URL) => {
    const callback = new Callback({
      runtime,
      logger,
      nodeHeaders,
      graceMs,
      maxReplyBytes,
      kind,
      url,
      concurrency: concurrency[kind],
      statePrefixes: kind === "key" ? options.statePrefixes : undefined,
      keys: () => keys?.current() ?? [],
    });
    callbacks.push(callback);
    return callback;
  };
  const keyCallback = onKey === null ? undefined : callbackOf("key", onKey);
  const { alarmTimeoutMs = DEFAULT_ALARM_TIMEOUT_MS, alarmLimits, stateVersions } = options;
  return {
    stepRunner: keyCallback && {
      run: keyCallback.runStep,
      process: { name: onKey?.host ?? "", isCallback: true },
      versionOf: (prefix) => stateVersions?.get(prefix) ?? 1,
      alarmTimeoutMs: () => alarmTimeoutMs,
      namedAlarms: (prefix) => options.namedAlarms?.get(prefix),
      maxConcurrentAlarms: (prefix) => alarmLimits?.get(prefix),
      maxConcurrentSteps: concurrency.key,
    },
    handlers: {
      ...(onSend !== null && { onSend: callbackOf("send", onSend).handle }),
      ...(onBroadcast !== null && { onBroadcast: callbackOf("broadcast", onBroadcast).handle }),
      ...(keyCallback && { onKey: keyCallback.handle }),
    },
    close() {
      keys?.close();
      for (const callback of callbacks) callback.close();
    },
  };
}

/** Concurrent requests by kind. Together they stay within Bun's limit of fetches, so one kind cannot block another. */
function concurrencyOf(options: CallbacksOptions): Record<CallbackOptions["kind"], number> {
  const { onSend, onBroadcast, onKey, concurrency, fetchLimit } = options;
  const kinds = [onSend, onBroadcast, onKey].filter((url) => url !== null).length;
  const { send: least } = CONCURRENCY;
  if (concurrency === null) {
    const left = Math.max(least, fetchLimit - least * (kinds - 1));
    return { ...CONCURRENCY, key: Math.min(CONCURRENCY.key, left) };
  }
  if (concurrency > least && kinds * concurrency > fetchLimit) {
    const problem = `--callback-concurrency ${concurrency}: Bun runs only ${fetchLimit} fetches at once`;
    const fix = `set BUN_CONFIG_MAX_HTTP_REQUESTS=${kinds * concurrency}`;
    throw usageError(`${problem}: ${fix}`);
  }
  return { send: concurrency, broadcast: concurrency, key: concurrency };
}

/** Returns null if requests are not signed. */
async function openKeys(options: CallbacksOptions) {
  const { keyFile, keyLines = null } = options;
  if (keyLines === null) return keyFile === null ? null : await openKeyFile(keyFile, options);
  if (keyFile !== null)
    throw usageError(`both ${KEY_FLAG} ${keyFile} and ${KEYS_FLAG} list keys: give one of them`);
  const keys = parseKeys(keyLines, `${KEYS_FLAG} ...`);
  return { current: () => keys, close() {} };
}

async function openKeyFile(path: string, { runtime, logger }: CallbacksOptions) {
  let warned: string | null = null;
  const read = async () => {
    const { text, warning } = await readSecretFile(KEY_FLAG, path);
    if (warning !== null && warning !== warned) logger.warn(warning);
    warned = warning;
    return parseKeys(text, `${KEY_FLAG} ${path}`);
  };
  let current = await read();
  const close = pollForChanges({
    clock: runtime.clock,
    everyMs: RELOAD_KEYS_MS,
    first: current,
    read,
    textOf: (keys) => keys.join("\n"),
    onChange: (keys) => {
      current = keys;
      logger.info("new callback keys in use", { keys: keys.length });
    },
    onProblem: (problem) => {
      const message = "invalid callback keys: the previous ones stay in use";
      logger.warn(message, { error: problem });
    },
  });
  return { current: () => current, close };
}
