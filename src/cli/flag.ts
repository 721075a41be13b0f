import { HedgerowError, usageError } from "../errors.ts";
import { readSetting, type Setting } from "../node/options/setting.ts";
import { ambiguousUnitWarning } from "../runtime/duration.ts";

/** A flag, declared once for the parser, the help, the environment and the docs. */
export interface Flag<T> extends Setting<T> {
  /** Whether the flag belongs to one call, and is not read from the environment. */
  readonly typedOnly?: boolean;
  /** The fix if the typed value is empty, as from an unset shell variable. Absent: an empty value is valid. */
  readonly neverEmpty?: string;
  /** Whether the flag is a condition of a change. A second value is refused, since it would drop the first. */
  readonly isCondition?: boolean;
  /** A default that depends on other variables. The help shows `fallback`. */
  readonly fallbackOf?: (environment: Environment) => string;
  /** Whether the flag is missing in help and docs. */
  readonly hidden?: boolean;
}

/** Flags by key: `peerAddr` is typed as `--peer-addr`. */
// biome-ignore lint/suspicious/noExplicitAny: a set holds flags of any type; Config gives each its own.
export type FlagSet = Readonly<Record<string, Flag<any>>>;

/** The values of a set of flags. */
export type Config<F extends FlagSet> = {
  readonly [K in keyof F]: F[K] extends Flag<infer T> ? T : never;
};

export type Environment = Readonly<Record<string, string | undefined>>;

/** `peerAddr` -> `--peer-addr` */
export function flagName(key: string): string {
  return `--${kebab(key)}`;
}

/** Whether the command line has the flag of this key. For commands without operands, which could look like flags. */
export function isTyped(argv: readonly string[], key: string): boolean {
  return argv.some((word) => word.split("=")[0] === flagName(key));
}

/** `peerAddr` -> `HEDGEROW_PEER_ADDR` */
export function environmentName(key: string): string {
  return `HEDGEROW_${kebab(key).replaceAll("-", "_").toUpperCase()}`;
}

/**
 * Resolves the values: a flag has priority over the environment, and the environment over the default. An empty
 * variable counts as set. Ignores white space and quotes around a value (`settingText`). Throws
 * `invalid_argument` with the flag or variable, its value and the fix.
 */
export function resolveFlags<F extends FlagSet>(
  flags: F,
  given: Environment,
  environment: Environment,
): Config<F> {
  const config: Record<string, unknown> = {};
  for (const [key, flag] of Object.entries(flags)) {
    const variable = flag.typedOnly ? undefined : environment[environmentName(key)];
    const fallback = flag.fallbackOf?.(environment) ?? flag.fallback;
    config[key] = resolveFlag(key, { ...flag, fallback }, given[key], variable);
  }
  return config as Config<F>;
}

/** Returns a warning for each valid value that may mean something else. */
export function flagWarnings(
  flags: FlagSet,
  given: Environment,
  environment: Environment,
): string[] {
  return Object.entries(flags).flatMap(([key, flag]) => {
    if (flag.value !== "DURATION") return [];
    const variable = flag.typedOnly ? undefined : environment[environmentName(key)];
    const source = sourceOf(key, flag, given[key], variable).trim();
    return ambiguousUnitWarning(source, given[key] ?? variable ?? "") ?? [];
  });
}

function resolveFlag<T>(
  key: string,
  flag: Flag<T>,
  given: string | undefined,
  fromEnvironment: string | undefined,
): T {
  const read = readSetting(flag, given ?? fromEnvironment ?? flag.fallback);
  const unset = given === "" ? flag.neverEmpty : undefined;
  if ("value" in read && unset === undefined) return read.value;
  const fix = unset ?? ("problem" in read ? read.problem : "");
  throw usageError(`${sourceOf(key, flag, given, fromEnvironment)}: ${fix}`);
}

function sourceOf(
  key: string,
  { shown = (text) => text }: Pick<FlagSet[string], "shown">,
  given: string | undefined,
  fromEnvironment: string | undefined,
): string {
  if (given !== undefined) return `${flagName(key)} ${shown(given) || '""'}`;
  if (fromEnvironment !== undefined) return `${environmentName(key)}=${shown(fromEnvironment)}`;
  return `${flagName(key)} is missing`;
}

/** Replaces the flag at the start of an error by its variable, if the value came from there. */
export function namedAsSet(
  error: unknown,
  flags: FlagSet,
  given: Environment,
  environment: Environment,
): unknown {
  if (!HedgerowError.is(error, "invalid_argument")) return error;
  const { code, message } = error;
  for (const [key, { typedOnly }] of Object.entries(flags)) {
    const flag = `${flagName(key)} `;
    if (!message.startsWith(flag)) continue;
    const variable = environmentName(key);
    const isSet = !typedOnly && given[key] === undefined && environment[variable] !== undefined;
    if (!isSet) return error;
    return new HedgerowError(code, `${variable}=${message.slice(flag.length)}`, { cause: error });
  }
  return error;
}

function kebab(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
