import { SCHEDULE_PREFIX } from "../../api/checks/schedules.ts";
import { HedgerowError } from "../../errors.ts";
import { exceeds, MAX_KEY_BYTES } from "../../limits.ts";

/** Permission of a token for all names. "write" includes "read". */
export type Permission = "read" | "write";

/** What an entry of a scope allows. "call" allows only messages to a key's owner. "write" includes the other two. */
export type Right = Permission | "call";

/** A right for one name, or for all names that begin with `text`. */
export interface ScopeEntry {
  readonly right: Right;
  readonly text: string;
  readonly isPrefix: boolean;
}

/** A scope as its line declares it. */
export interface ListedScope {
  readonly name: string;
  readonly entries: readonly ScopeEntry[];
}

/** The right to read the metrics. For 0.11.0 it is valid too, and allows only messages to the owner of that one name. */
export const METRICS_RIGHT = "call:/metrics";

/** The word of each right in a line. */
const KEYWORDS: Readonly<Record<Right, string>> = { write: "rw", read: "ro", call: "call" };
const RIGHTS = Object.keys(KEYWORDS) as Right[];
const ENTRY = /^(\w+):([^*]*)(\*?)$/;
/** A prefix ends in one of these. Otherwise `shop*` would cover `shopping/`, and `users/7*` would cover `users/70`. */
const SEPARATED = /[/:]$/;
/** Signs of a list, of a shell's quoting or of a wrong encoding, which would otherwise become part of a name. */
const UNTYPABLE = /[,"'\p{C}\uFFFD]/u;
/** Under these, Hedgerow keeps the alarms, schedules and locks of all services. No prefix of an entry is shorter. */
const RESERVED = ["__", SCHEDULE_PREFIX, "hedge/", "hedgerow/"];
/** Maximum characters of a name in an error. */
const MAX_SHOWN_CHARACTERS = 200;

/** Parses a word such as `rw:shop/*`. Returns the fix for an invalid word, but never the word, which may be a token. */
export function parseEntry(word: string): ScopeEntry | string {
  const [, keyword = "", text = "", star] = ENTRY.exec(word) ?? [];
  const right = RIGHTS.find((each) => KEYWORDS[each] === keyword.toLowerCase());
  const isPrefix = star === "*";
  if (UNTYPABLE.test(word)) return "has a comma, a quote or an unprintable character: leave it out";
  // `rw:$SERVICE/*` with an empty variable must not cover all names that begin with a slash.
  if (right === undefined || /^[/:]?$/.test(text))
    return "is invalid: give rw:, ro: or call: and a name, as in rw:shop/*";
  if (isPrefix !== SEPARATED.test(text))
    return "is no name and no prefix: end a prefix in /* or :*";
  const reserved = RESERVED.find((prefix) => text.startsWith(prefix));
  if (reserved !== undefined) return `begins with ${reserved}, which is reserved: leave it out`;
  return { right, text, isPrefix };
}

/** The problem of a prefix that no scope may have, with its fix; null if there is none. */
export function scopePrefixProblem(prefix: string): string | null {
  const named = `the prefix ${shown(prefix)}`;
  if (!SEPARATED.test(prefix))
    return `${named} would also cover ${shown(`${prefix}-admin/`)}: end it in / or :`;
  if (RESERVED.some((reserved) => prefix.startsWith(reserved)))
    return `${named} is reserved for Hedgerow's own names: choose another`;
  const isValid = typeof parseEntry(`call:${prefix}*`) !== "string";
  return isValid ? null : `${named} is invalid: give a name and a slash, such as games/`;
}

/** A warning for each entry that another one includes. Its author may expect `ro` to limit a wider `rw`. */
export function needlessEntryWarnings({ name, entries }: ListedScope): string[] {
  const words = new Set(entries.map(wordOf));
  return entries.flatMap((entry) => {
    const word = wordOf(entry);
    const wider = wordsThatInclude(entry).find((other) => other !== word && words.has(other));
    if (wider === undefined) return [];
    const problem = `the right ${word} of the scope ${name} has no effect, since ${wider} includes it`;
    return [`${problem}: rights only add, so remove it, or narrow the other`];
  });
}

function wordOf({ right, text, isPrefix }: ScopeEntry): string {
  return `${KEYWORDS[right]}:${text}${isPrefix ? "*" : ""}`;
}

function wordsThatInclude({ right, text, isPrefix }: ScopeEntry): string[] {
  const prefixes = [...text.matchAll(/[/:]/g)].map(({ index }) => `${text.slice(0, index + 1)}*`);
  const names = isPrefix ? prefixes : [...prefixes, text];
  const wider = RIGHTS.filter((given) => includes(given, right));
  return wider.flatMap((given) => names.map((name) => `${KEYWORDS[given]}:${name}`));
}

/** The names that a token may use. Entries only add rights. A check takes at most one lookup for each separator in the name. */
export class Scope {
  readonly name: string;
  readonly mayReadMetrics: boolean;
  /** false: the scope may only read the metrics. */
  readonly hasNames: boolean;
  /** Whether the scope may write any name. */
  readonly mayWrite: boolean;
  /** Whether the scope may call any actor. */
  readonly mayCall: boolean;
  /** The name, and the prefixes under which the scope may write all names. */
  readonly writes: { readonly name: string; readonly prefixes: string[] };
  /** The prefixes and the single names that the scope may read. */
  readonly reads: { readonly prefixes: string[]; readonly keys: string[] };
  readonly #names = new Map<string, Set<Right>>();
  readonly #prefixes = new Map<string, Set<Right>>();
  /** The distinct lengths of the prefixes. */
  readonly #prefixLengths: readonly number[];

  /** `onRefusal` is called for each error that the scope returns. */
  constructor(
    { name, entries: listed }: ListedScope,
    private readonly onRefusal: () => void = () => {},
  ) {
    const entries = listed.filter((entry) => wordOf(entry) !== METRICS_RIGHT);
    this.name = name;
    this.mayReadMetrics = entries.length < listed.length;
    this.hasNames = entries.length > 0;
    this.mayWrite = entries.some(({ right }) => right === "write");
    this.mayCall = this.mayWrite || entries.some(({ right }) => right === "call");
    const written = entries.filter(({ right, isPrefix }) => right === "write" && isPrefix);
    this.writes = { name, prefixes: written.map(({ text }) => text) };
    const read = entries.filter(({ right }) => includes(right, "read"));
    this.reads = {
      prefixes: read.flatMap(({ text, isPrefix }) => (isPrefix ? text : [])),
      keys: read.flatMap(({ text, isPrefix }) => (isPrefix ? [] : text)),
    };
    for (const { right, text, isPrefix } of entries) {
      const known = isPrefix ? this.#prefixes : this.#names;
      const included = RIGHTS.filter((needed) => includes(right, needed));
      known.set(text, new Set([...(known.get(text) ?? []), ...included]));
    }
    this.#prefixLengths = [...new Set(this.#prefixes.keys().map(({ length }) => length))];
  }

  covers(needed: Right, name: string): boolean {
    return this.#names.get(name)?.has(needed) === true || this.coversPrefix(needed, name);
  }

  /** Whether the scope covers all names that begin with `prefix`. An entry with an exact name never does. */
  coversPrefix(needed: Right, prefix: string): boolean {
    for (const length of this.#prefixLengths) {
      const last = prefix[length - 1];
      if (last !== "/" && last !== ":") continue;
      if (this.#prefixes.get(prefix.slice(0, length))?.has(needed) === true) return true;
    }
    return false;
  }

  /** `forbidden`, or null if the scope covers the name. Clients read the name in the error's `key`. */
  nameRefusal(needed: Right, name: string): HedgerowError | null {
    if (this.covers(needed, name)) return null;
    const fix = "use a name of that scope, or add this one to its line in the nodes' tokens";
    const key = exceeds(name, MAX_KEY_BYTES) ? undefined : name;
    return this.refusalError(`${needed} ${shown(name)}`, fix, key);
  }

  /** `forbidden`, or null if the scope covers the prefix. */
  prefixRefusal(needed: Right, prefix: string): HedgerowError | null {
    if (this.coversPrefix(needed, prefix)) return null;
    const names = prefix === "" ? "all names" : `all names that begin with ${shown(prefix)}`;
    return this.refusalError(`${needed} ${names}`, "give a prefix within that scope");
  }

  /** `action`: what the scope may not do, such as `call StepDown`. */
  refusalError(action: string, fix: string, key?: string): HedgerowError {
    this.onRefusal();
    const message = `the scope ${this.name} may not ${action}: ${fix}`;
    return new HedgerowError("forbidden", message, { key });
  }
}

function includes(given: Right, needed: Right): boolean {
  return given === "write" || given === needed;
}

function shown(name: string): string {
  return JSON.stringify(name.slice(0, MAX_SHOWN_CHARACTERS));
}
