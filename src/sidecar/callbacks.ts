import type { MessageHandler } from "../api/messages.ts";
import type { KeyHandler } from "../api/owners.ts";
import { usageError } from "../errors.ts";
import { SERVICE_BOUNDS } from "../messaging/service-bounds.ts";
import { isLoopbackUrl } from "../runtime/hosts.ts";
import { pollForChanges } from "../runtime/poll-for-changes.ts";
import { readSecretFile } from "../runtime/secret-file.ts";
import { Callback, type CallbackOptions } from "./callback.ts";
import { parseKeys } from "./signature.ts";

const KEY_FLAG = "--callback-key-file";
/** Interval at which the key file is read again, in milliseconds. */
export const RELOAD_KEYS_MS = 5_000;
/** Default concurrent requests. Each key with a slow handler occupies one. */
const CONCURRENCY = { send: 12, broadcast: 12, key: SERVICE_BOUNDS.running } as const;

export interface CallbacksOptions extends Pick<
  CallbackOptions,
  "nodeHeaders" | "graceMs" | "maxReplyBytes" | "runtime" | "logger"
> {
  /** null: the service does not get messages of this kind. */
  readonly onSend: URL | null;
  readonly onBroadcast: URL | null;
  readonly onKey: URL | null;
  /** null: requests are not signed. */
  readonly keyFile: string | null;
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
  close(): void;
}

/** Throws `invalid_argument` for an invalid key file, and for more requests than the process can make. */
export async function openCallbacks(options: CallbacksOptions): Promise<Callbacks> {
  const { onSend, onBroadcast, onKey, keyFile, logger } = options;
  const { runtime, nodeHeaders, graceMs, maxReplyBytes } = options;
  const concurrency = concurrencyOf(options);
  const keys = keyFile === null ? null : await openKeys(keyFile, options);
  const callbacks: Callback[] = [];
  const handlerOf = (kind: CallbackOptions["kind"], url: URL) => {
    const callback = new Callback({
      runtime,
      logger,
      nodeHeaders,
      graceMs,
      maxReplyBytes,
      kind,
      url,
      concurrency: concurrency[kind],
      keys: () => keys?.current() ?? [],
    });
    callbacks.push(callback);
    return callback.handle;
  };
  const away = [onSend, onBroadcast, onKey].find((url) => url !== null && !isLoopbackUrl(url));
  if (keyFile === null && away) {
    const fix = `give ${KEY_FLAG} to sign them`;
    logger.warn(`the service at ${away.host} cannot know who sends it messages: ${fix}`);
  }
  return {
    handlers: {
      ...(onSend !== null && { onSend: handlerOf("send", onSend) }),
      ...(onBroadcast !== null && { onBroadcast: handlerOf("broadcast", onBroadcast) }),
      ...(onKey !== null && { onKey: handlerOf("key", onKey) }),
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

async function openKeys(path: string, { runtime, logger }: CallbacksOptions) {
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
