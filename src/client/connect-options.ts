import type { Interceptor } from "@connectrpc/connect";
import { usageError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import { hasSignals } from "../runtime/signals.ts";
import { isBytes, isObject, kindOf } from "../runtime/value-kinds.ts";
import type { Fetch, HttpClient } from "./transport/http-client.ts";
import type { ClientOptions } from "./client-options.ts";

export interface ConnectOptions extends Pick<
  ClientOptions,
  "addresses" | "token" | "shareRequests"
> {
  /** TLS settings for `https` addresses, on Node and Bun. Default: the platform's certificate authorities. */
  readonly tls?: ConnectTls | undefined;
  /** Default timeout of a call in milliseconds, including all its attempts. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Logs outages, and the failures of tasks, jobs and callbacks. Default: warnings and errors go to the console. */
  readonly logger?: Logger | undefined;
  /**
   * Called when the client's ephemeral keys without a fence are lost, since it could not renew their lease. Put them
   * again here. Called again until a call succeeds.
   */
  readonly onEphemeralLost?: (() => unknown) | undefined;
  /**
   * Closes the client at SIGTERM and SIGINT (Ctrl-C), and then lets the signal end the process. Errors of the calls that
   * the close interrupts need no handling. If the program listens for the signal by `process.on` or `process.once`, the
   * client still closes at once, but leaves the end of the process to that listener. Signals do not reach a `Worker`.
   * Throws `invalid_argument` in browsers. Default false.
   */
  readonly closeOnSignal?: boolean | undefined;
  /** Connect's interceptors, which see each attempt. */
  readonly interceptors?: readonly Interceptor[] | undefined;
  /** Sends all requests, such as through a forward proxy. Excludes `tls`. Default: HTTP/2 on Node and Bun, else `fetch`. */
  readonly fetch?: Fetch | undefined;
}

/** Certificates and keys, in PEM. */
export interface ConnectTls {
  /** Certificates of your own certificate authority. */
  readonly ca?: string;
  /** The client's certificate, for servers that ask for one. */
  readonly cert?: string;
  readonly key?: string;
  /** false accepts any certificate. Default true. */
  readonly rejectUnauthorized?: boolean;
}

/** An HTTP client with connections of its own. */
export interface OpenHttp {
  readonly send: HttpClient;
  /** Gives later requests to this address new connections, which a Service may lead to another pod. By default acts at most once a second. */
  readonly reconnect?: (url: string, minIntervalMs?: number) => void;
  close(): void;
}

/** The parts that differ between Node and browsers. */
export interface Platform {
  /** Name of this process in the histories of schedules, and its locks' default label. Empty in browsers. */
  readonly worker: string;
  /** The name of this process's time zone; null if it has none. */
  processZone(runtimeZone: string, isZone: (name: string) => boolean): string | null;
  /** Returns null to use `fetch`. */
  openHttp(clock: Clock, tls: ConnectTls | undefined): OpenHttp | null;
}

/** The fix in an error, and the test for a valid value. */
export type OptionRule = readonly [fix: string, is: (given: unknown) => boolean];
type Rules = Readonly<Record<string, OptionRule>>;

const isText = (given: unknown) => typeof given === "string";
const isFunction = (given: unknown) => typeof given === "function";
const isArrayOf = (is: OptionRule[1], given: unknown) => Array.isArray(given) && given.every(is);
export const CALLBACK_RULE: OptionRule = ["a function", isFunction];
const ADDRESSES: OptionRule = [
  'a URL such as "http://127.0.0.1:9090", or an array of URLs',
  (given) => isText(given) || isArrayOf(isText, given),
];
export const BOOLEAN_RULE: OptionRule = ["true or false", (given) => typeof given === "boolean"];
export const LOGGER_RULE: OptionRule = [
  "an object with debug, info, warn and error",
  (given) => ["debug", "info", "warn", "error"].every((name) => isFunction(Object(given)[name])),
];
const PEM: OptionRule = [
  'the text of a PEM file, such as readFileSync(path, "utf8")',
  (given) => (isText(given) || isBytes(given)) && `${given}`.includes("-----BEGIN "),
];

const OPTIONS: Readonly<Record<Exclude<keyof ConnectOptions, "addresses">, OptionRule>> = {
  token: [
    "a string, or a function that returns one",
    (given) => isText(given) || isFunction(given),
  ],
  tls: ["an object with ca, cert, key", isObject],
  timeoutMs: ["a number of milliseconds", (given) => typeof given === "number"],
  logger: LOGGER_RULE,
  onEphemeralLost: CALLBACK_RULE,
  closeOnSignal: BOOLEAN_RULE,
  interceptors: ["an array of functions", (given) => isArrayOf(isFunction, given)],
  fetch: CALLBACK_RULE,
  shareRequests: [
    'true, false or "always"',
    (given) => typeof given === "boolean" || given === "always",
  ],
};

const TLS_OPTIONS: Readonly<Record<keyof ConnectTls, OptionRule>> = {
  ca: PEM,
  cert: PEM,
  key: PEM,
  rejectUnauthorized: BOOLEAN_RULE,
};

/** Joins the arguments of `connect`, and checks the kinds of their values. Throws `invalid_argument`. */
export function connectOptionsOf(first: unknown, second: unknown = {}): ConnectOptions {
  if (!isObject(second)) throw usageError(`connect: options are ${kindOf(second)}: give an object`);
  const given = isObject(first) && !(first instanceof URL) ? first : { addresses: first };
  const options = { ...given, ...second } as ConnectOptions;
  checkClientKinds("connect", options, [options.addresses].flat(), { addresses: ADDRESSES });
  checkOne("connect", "addresses", ADDRESSES, options.addresses);
  return options;
}

/** Checks the options that all clients have, and those of `ownRules`. `what` names the function in errors. */
export function checkClientKinds(
  what: string,
  options: Partial<ConnectOptions>,
  addresses: readonly unknown[],
  ownRules: Rules,
): void {
  checkAll(what, "", { ...ownRules, ...OPTIONS }, options);
  const { tls, fetch, closeOnSignal } = options;
  if (closeOnSignal === true && !hasSignals())
    throw usageError(
      `${what}: closeOnSignal works only on Node, Bun and Deno: drop it, and call close`,
    );
  if (tls === undefined) return;
  checkAll(what, "tls.", TLS_OPTIONS, tls);
  if (fetch !== undefined) throw usageError(`${what}: tls and fetch exclude each other: drop one`);
  if (addresses.every((url) => isText(url) && !url.includes("https://")))
    throw usageError(`${what}: tls has no effect on http addresses: use https, or drop tls`);
}

export function checkAll(what: string, path: string, rules: Rules, given: object): void {
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(rules, name)) {
      const names = Object.keys(rules).join(", ");
      throw usageError(`${what}: no option ${JSON.stringify(path + name)}: there are ${names}`);
    }
    if (value !== undefined) checkOne(what, path + name, rules[name] as OptionRule, value);
  }
}

function checkOne(what: string, name: string, [fix, is]: OptionRule, given: unknown): void {
  if (!is(given)) throw usageError(`${what}: ${name} is ${kindOf(given)}: give ${fix}`);
}
