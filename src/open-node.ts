// Checks a node's options and starts it, with the optional parts that `node/` may not import.

import type { HedgerowNode } from "./api/node.ts";
import { stderrLogger } from "./observe/format.ts";
import { guardedLogger } from "./observe/logger.ts";
import { outsideTraces } from "./observe/trace-context.ts";
import type { Isolation } from "./peers/isolation.ts";
import type { CallOptions, Clock } from "./runtime/runtime.ts";
import type { GoNodesOptions } from "./node/go-nodes.ts";
import { OptionPasswords } from "./node/options/option-passwords.ts";
import { type CheckedOptions, checkOptions, optionWarnings } from "./node/options/check-options.ts";
import type { HedgerowOptions } from "./node/options/options.ts";
import { type NodeParts, type ServeOptions, startNode } from "./node/start.ts";
import { startLog } from "./node/start-log.ts";

/** Starts the node of `Hedgerow.start`. Its log and errors show no password. */
export async function openLibraryNode<Node extends HedgerowNode>(
  options: HedgerowOptions,
  call: CallOptions,
  create: (parts: NodeParts) => Node,
): Promise<Node> {
  const passwords = new OptionPasswords(options);
  try {
    const checked = checkOptions(options);
    const isDefaultStore = options.store === undefined && checked.network === undefined;
    const settings = { ...checked, isDefaultStore };
    const logger = startLog(
      settings,
      passwords.maskLogger(guardedLogger(checked.logger, stderrLogger)),
    );
    for (const warning of optionWarnings(options)) logger.warn(warning);
    const isQuiet = options.logger === undefined;
    const openHttp = (clock: Clock) => openListener({ ...checked, logger }, clock);
    const starting = {
      ...checked,
      logger,
      isQuiet,
      openHttp,
      openGoNodes: goNodesOpener(checked),
      loadAttemptLocks,
    };
    return await startNode(starting, call, create);
  } catch (error) {
    throw passwords.maskError(error);
  }
}

/** Starts the node of `hedgerow serve`. */
export function openServedNode<Node extends HedgerowNode>(
  options: HedgerowOptions,
  call: CallOptions,
  create: (parts: NodeParts) => Node,
  isolation: Isolation | undefined,
  serveOptions: ServeOptions,
): Promise<Node> {
  const checked = checkOptions(options);
  const starting = {
    ...checked,
    ...serveOptions,
    openGoNodes: goNodesOpener(checked),
    loadAttemptLocks,
  };
  return startNode(starting, call, create, isolation);
}

/** Opens the listener of the option `http`. Its code is loaded only with the option. */
async function openListener(options: CheckedOptions, clock: Clock) {
  const { http } = options;
  if (http === undefined) return undefined;
  const { openLibraryListener } = await import("./http/library-listener.ts");
  // The listener keeps the context of its creation, which may be a span of the program.
  return outsideTraces(() => openLibraryListener(http, options, clock));
}

async function loadAttemptLocks() {
  return (await import("./client/lease/attempt-locks.ts")).localAttemptLocks;
}

/** Returns the function that opens the protocol of Go's hedge, which is loaded only with its option. */
function goNodesOpener({ hedgePeers }: CheckedOptions) {
  if (!hedgePeers) return undefined;
  return async (options: GoNodesOptions) => {
    const { HedgePeers } = await import("./hedge-peers/hedge-peers.ts");
    return new HedgePeers(options);
  };
}
