import * as z from "zod/mini";
import { messageOf } from "../../errors.ts";
import { statePrefixesProblem } from "../../keys/state-prefixes/prefix-checks.ts";
import { isShardCount, SHARDS_FIX } from "../../owners/sharding.ts";
import { MESSAGE_LIMIT_RANGE } from "../../rpc/limits.ts";
import { ambiguousUnitProblem, parseDuration } from "../../runtime/duration.ts";
import { isListenAddress } from "../../runtime/hosts.ts";
import { settingText, shownUrl } from "../../runtime/text.ts";
import { isName, MAX_NAME_BYTES } from "../../limits.ts";
import { shownStore, storeProblem } from "../../store/open.ts";

// Kinds of settings: how a text becomes a value, and the placeholder in the help. Every message names the valid values.

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const MAX_DURATION_MS = 24 * HOUR_MS;

/** Returns `undefined` for invalid text. */
type Read<T> = (text: string) => T | undefined;

/** Text that `read` parses. `value` is its placeholder in the help. */
export function readable<T>(value: string, fix: string, read: Read<T>) {
  const schema = z.transform((text: string, context): T => {
    const found = read(text);
    if (found !== undefined) return found;
    context.issues.push({ code: "custom", message: fix, input: text });
    return z.NEVER;
  });
  return { value, schema };
}

/** A flag without a value, and so without a placeholder. */
export const SWITCH = {
  schema: readable("", "give true or false", (text) =>
    /^true$/i.test(text) ? true : /^(false)?$/i.test(text) ? false : undefined,
  ).schema,
  fallback: "false",
};

/** The text itself, if `is` accepts it. */
const accepted =
  (is: (text: string) => boolean): Read<string> =>
  (text) =>
    is(text) ? text : undefined;

/** null for the empty text. */
const optional =
  <T>(read: Read<T>): Read<T | null> =>
  (text) =>
    text === "" ? null : read(text);

/**
 * Bytes of `150000`, `64KB`, `256MB`, `1GB` (powers of ten) and `64KiB`, `256MiB`, `1Gi` (powers of two), ignoring
 * case; null for other text.
 */
export function parseSize(text: string): number | null {
  const match = /^(\d+(?:\.\d+)?)\s*([kmgt]?)(i?)b?$/i.exec(settingText(text));
  if (match === null) return null;
  const [, number, unit = "", binary] = match;
  const power = ["", "k", "m", "g", "t"].indexOf(unit.toLowerCase());
  if (binary !== "" && power === 0) return null;
  const bytes = Math.round(Number(number) * (binary === "" ? 1_000 : 1_024) ** power);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

/** A duration such as `30s`, `500ms`, `2m` or `1h`, in milliseconds; maximum 24 hours. */
export function duration(minMs: number) {
  const fix = "give a number with its unit, as in 500ms, 30s or 2m";
  const { value, schema } = readable("DURATION", fix, (text) => parseDuration(text) ?? undefined);
  const inRange = schema.check(
    z.refine((ms) => ms >= minMs, `must be at least ${durationText(minMs)}`),
    z.refine((ms) => ms <= MAX_DURATION_MS, `must be at most ${durationText(MAX_DURATION_MS)}`),
  );
  return { value, schema: inRange };
}

/** Wraps a kind of duration after which data is erased, to reject an ambiguous unit. */
export function erasing<T>(kind: Kind<T>): Kind<T> {
  const unambiguous = z.string().check(({ value, issues }) => {
    const message = ambiguousUnitProblem(value);
    if (message !== null) issues.push({ code: "custom", message, input: value });
  });
  return { ...kind, schema: z.pipe(unambiguous, kind.schema) };
}

/** A duration of at least one minute, without a maximum; null for the empty text. */
export const optionalAge = readable(
  "DURATION",
  "give a number with its unit, minimum 1m, as in 90m or 720h, or nothing",
  optional((text) => {
    const ms = parseDuration(text) ?? 0;
    return ms >= MINUTE_MS ? ms : undefined;
  }),
);

/** Formats milliseconds for `duration`, as in `30s`. */
export function durationText(ms: number): string {
  if (ms % HOUR_MS === 0) return `${ms / HOUR_MS}h`;
  if (ms % MINUTE_MS === 0) return `${ms / MINUTE_MS}m`;
  return ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`;
}

interface Kind<T> {
  readonly value: string;
  readonly schema: z.ZodMiniType<T, string>;
}

/** The same kind, with null for the empty text. */
export function orNothing<T>(kind: Kind<T>) {
  const schema = z.transform((text: string, context): T | null => {
    if (text === "") return null;
    const parsed = kind.schema.safeParse(text);
    if (parsed.success) return parsed.data;
    for (const { message } of parsed.error.issues)
      context.issues.push({ code: "custom", message, input: text });
    return z.NEVER;
  });
  return { ...kind, schema };
}

/** Maximum message size in bytes. */
export const messageSize = readable(
  "SIZE",
  "give a size from 1KiB to 64MiB, as in 512KiB",
  (text) => {
    const bytes = parseSize(text);
    const { min, max } = MESSAGE_LIMIT_RANGE;
    return bytes !== null && bytes >= min && bytes <= max ? bytes : undefined;
  },
);

/** Bytes of `256MB`, `1GiB` or `150000`; null for the empty text. */
export const optionalSize = readable(
  "SIZE",
  "give a size, as in 256MB, 1GiB or 150000",
  optional((text) => parseSize(text) ?? undefined),
);

/** A node needs about this much without any client. */
const MIN_MEMORY_LIMIT = 64 * 2 ** 20;

export const memoryLimit = readable(
  "SIZE",
  "give a size of at least 64MiB, as in 512MiB",
  optional((text) => {
    const bytes = parseSize(text) ?? 0;
    return bytes >= MIN_MEMORY_LIMIT ? bytes : undefined;
  }),
);

const integerFrom =
  (min: number, max: number): Read<number> =>
  (text) => {
    const value = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
    return value >= min && value <= max ? value : undefined;
  };

/** A whole number from `min` to `max`, both included. */
export function integer(min: number, max: number) {
  return readable("N", `give a whole number from ${min} to ${max}`, integerFrom(min, max));
}

/** Like `integer`; null for the empty text. */
export function optionalInteger(min: number, max: number) {
  const fix = `give a whole number from ${min} to ${max}, or nothing`;
  return readable("N", fix, optional(integerFrom(min, max)));
}

/** A number of shards; null for the empty text. */
export const optionalShards = readable(
  "N",
  SHARDS_FIX,
  optional((text) => (isShardCount(Number(text)) ? Number(text) : undefined)),
);

/** One of the given words. */
export function word<const T extends readonly [string, string, ...string[]]>(
  value: string,
  words: T,
) {
  const fix = `give ${words.slice(0, -1).join(", ")} or ${words.at(-1)}`;
  const read = (text: string) => words.find((known) => known === text.toLowerCase()) as T[number];
  return readable(value, fix, read);
}

export const listenAddress = readable(
  "ADDR",
  "give host:port, or :port for all IPv4 interfaces",
  accepted(isListenAddress),
);

/** Like `listenAddress`; null for the empty text: no listener. */
export const optionalListenAddress = readable(
  "ADDR",
  "give host:port, or :port for all IPv4 interfaces, or nothing for none",
  optional(accepted(isListenAddress)),
);

/** Text that may contain a password, which errors leave out. */
export function readableUrl<T>(value: string, fix: string, read: Read<T>) {
  return { ...readable(value, fix, read), shown: shownUrl };
}

/** `host:port` or a URL; null for the empty text. */
export const optionalHttpAddress = readableUrl(
  "URL",
  "give host:port, or http://host:port",
  optional((text) => accepted(isListenAddress)(text.replace(/^http:\/\/|\/$/g, ""))),
);

/** null for the empty text. */
export const optionalUrl = readableUrl(
  "URL",
  "give a URL, such as http://127.0.0.1:4318",
  optional(accepted((text) => /^https?:\/\//.test(text) && URL.canParse(text))),
);

/** Text that `check` accepts; null for the empty text. The message of its error names the fix. */
export function optionalChecked(value: string, check: (text: string) => unknown) {
  const schema = z.string().check(({ value: text, issues }) => {
    try {
      check(text);
    } catch (error) {
      issues.push({ code: "custom", message: messageOf(error), input: text });
    }
  });
  return orNothing({ value, schema });
}

/** The path of a request, with an optional query. */
export const requestPath = readable(
  "PATH",
  "give a path, such as /healthz",
  accepted((text) => /^\/[!"$-~]{0,1024}$/.test(text)),
);

/**
 * Like `listenAddress`. `:port` and the empty text stand for this machine's address. An IPv6 address may come without
 * brackets, as from `$(POD_IP):8080` in Kubernetes: the port is required, so it is the last number.
 */
export const peerAddress = readable(
  "ADDR",
  "give host:port, or :port (or nothing) for this machine's own address",
  (text) => {
    const inBrackets = text.replace(/^(.*:.*):(\d+)$/, "[$1]:$2");
    if (URL.canParse(`http://${inBrackets}`) && isListenAddress(inBrackets)) return inBrackets;
    return text === "" || isListenAddress(text) ? text : undefined;
  },
);

/** `host:port,host:port` */
export const peerList = list(
  "ADDR,...",
  "give host:port, several joined by commas",
  accepted((text) => isListenAddress(text) && !text.startsWith(":")),
);

/** Addresses or names of members. */
export const memberList = list(
  "NODE,...",
  "give addresses or names, several joined by commas",
  accepted(isName),
);

/** Web origins as browsers send them. */
export const originList = list(
  "ORIGIN,...",
  "give origins such as https://example.com, several joined by commas",
  accepted((text) => URL.canParse(text) && new URL(text).origin === text),
);

/** Host names or IPv4 addresses without a port, in lower case. */
export const hostList = list(
  "NAME,...",
  "give host names without a port, as in a.example.com, several joined by commas",
  (text) => (/^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/i.test(text) ? text.toLowerCase() : undefined),
);

/** The state prefixes of the library's option. */
export const statePrefixArray = z
  .array(z.string("give an array of strings"), "give an array of strings")
  .check(({ value, issues }) => {
    const message = issues.length === 0 ? statePrefixesProblem(value) : null;
    if (message !== null) issues.push({ code: "custom", message, input: value });
  });

/** `games/,orders/`. An empty item is refused, since it may come from an unset shell variable. */
export const statePrefixList = {
  value: "PREFIX,...",
  schema: z.pipe(
    z.transform((text: string) => (text === "" ? [] : text.split(",").map((item) => item.trim()))),
    statePrefixArray,
  ) as z.ZodMiniType<readonly string[], string>,
  neverEmpty: "give a prefix, such as games/",
};

function list(value: string, fix: string, readItem: Read<string>) {
  return readable(value, fix, (text): readonly string[] | undefined => {
    const typed = text.split(",").map((item) => item.trim());
    const items = typed.filter((item) => item !== "").map(readItem);
    return items.every((item) => item !== undefined) ? items : undefined;
  });
}

const isTable = (text: string) => /^[A-Za-z_][A-Za-z0-9_]{0,127}$/.test(text);
const TABLE_FIX = "give letters, digits and _, not beginning with a digit, at most 128";

export const tableName = readable("TABLE", TABLE_FIX, accepted(isTable));
/** A table name; null for the empty text: no table. */
export const optionalTableName = readable(
  "TABLE",
  `${TABLE_FIX}, or nothing for no log`,
  optional(accepted(isTable)),
);

/** A name of 1 to 1024 bytes. */
export const name = readable("NAME", `give 1 to ${MAX_NAME_BYTES} bytes`, accepted(isName));
/** Like `name`; null for the empty text. */
export const optionalName = readable(
  "NAME",
  `give at most ${MAX_NAME_BYTES} bytes`,
  optional(accepted(isName)),
);

/** Any text. The node checks it later. */
export function anyText(value: string) {
  return { value, schema: z.string() };
}

export const optionalPath = readable("FILE", "give the path of a file", (text) => text || null);

/** Text that no message may show; null for the empty text. */
export function optionalSecret(value: string) {
  return { ...readable(value, "", (text) => text || null), shown: () => "..." };
}

/** `sqlite:PATH`, `spanner:projects/P/instances/I/databases/D` or `postgres://HOST/DATABASE` */
export const storeUrl = storeUrlWith(storeProblem);
/** Like `storeUrl`; null for the empty text. */
export const optionalStoreUrl = orNothing(storeUrl);

/** A store's URL without a problem. `problemOf` returns the problem with its fix, or null. */
export function storeUrlWith(problemOf: (store: string) => string | null) {
  const schema = z.string().check(({ value, issues }) => {
    const message = problemOf(value);
    if (message !== null) issues.push({ code: "custom", message, input: value });
  });
  return { value: "URL", schema, shown: shownStore };
}
