import {
  CALLBACK_RULE,
  checkAll,
  LOGGER_RULE,
  type OptionRule,
} from "../client/connect-options.ts";
import type { Cluster, Logger } from "../client/node.ts";
import { usageError } from "../errors.ts";
import { stderrLogger } from "../observe/format.ts";
import { guardedLogger } from "../observe/logger.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { kindOf } from "../runtime/value-kinds.ts";
import { webRuntime } from "../runtime/web.ts";

/** The result of `connect`, `attach` or `Hedgerow.start`. */
export type TopicClient = Pick<Cluster, "publish" | "subscribe">;

export interface AdapterOptions {
  /** Servers with the same prefix form one application. A scope needs the right `rw:PREFIX/*`. */
  readonly prefix: string;
  /** Called when this server may have missed events of other servers, at most every 5 s. Notify its own sockets with `io.local.emit`. */
  readonly onGap?: (() => unknown) | undefined;
  /** For a process without sockets, such as a worker. It gets no events, and no other server waits for it. `io.close()` fails if an event may be lost. Default: false. */
  readonly emitOnly?: boolean | undefined;
  /** Gets the warnings of gaps and of failed publishes. Default: stderr. */
  readonly logger?: Logger | undefined;
}

export interface AdapterSettings extends Runtime {
  readonly cluster: TopicClient;
  readonly prefix: string;
  readonly onGap: AdapterOptions["onGap"];
  readonly emitOnly: boolean;
  readonly logger: Logger;
}

const RULES: Readonly<Record<keyof AdapterOptions, OptionRule>> = {
  prefix: [
    'a name such as "shop", with at most 200 characters and no slash at its end',
    (given) => typeof given === "string" && /^.{0,199}[^/]$/.test(given),
  ],
  onGap: CALLBACK_RULE,
  emitOnly: ["true or false", (given) => typeof given === "boolean"],
  logger: LOGGER_RULE,
};

/** Checks the arguments of `createAdapter`, and adds the defaults. Throws `invalid_argument`. */
export function settingsOf(cluster: TopicClient, options: AdapterOptions): AdapterSettings {
  if (typeof cluster?.publish !== "function" || typeof cluster.subscribe !== "function")
    throw usageError(`createAdapter: cluster is ${kindOf(cluster)}: give the result of connect`);
  if (options?.prefix === undefined) {
    const problem = "createAdapter: without a prefix, applications would share their rooms";
    const fix =
      'give a name, as in { prefix: "chat" }; an application that has run without one needs "socket.io"';
    throw usageError(`${problem}: ${fix}`);
  }
  checkAll("createAdapter", "", RULES, options);
  const { prefix, onGap, emitOnly = false } = options;
  if (emitOnly && onGap !== undefined)
    throw usageError(
      "createAdapter: a process with emitOnly gets no events and no gaps: remove onGap",
    );
  const logger = guardedLogger(options.logger ?? stderrLogger, stderrLogger);
  return { ...webRuntime(), cluster, prefix, onGap, emitOnly, logger };
}
