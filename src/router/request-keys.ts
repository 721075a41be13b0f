import { messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { checkKey } from "../limits.ts";
import type { KeyFinder, KeySource, PathPattern } from "./key-source.ts";
import { RefusedRequest } from "./rules.ts";
import { decodeStrictUtf8WithBom } from "../runtime/utf8.ts";

/** Number of requests without a key after which a node warns, if no request has had a key. */
const KEYLESS_UNTIL_WARNING = 10;

const ABSOLUTE_TARGET = /^[a-z][a-z\d+.-]*:\/\/([^/?]*)/i;
/** Parts of a path that only some applications resolve: `.` and `..`, also with escapes, and backslashes. */
const UNRESOLVED_PATH = /\/(\.|%2e){1,2}(\/|$)|\\/i;
const NOT_ASCII = /[\x80-\xff]/;

/** Takes a request's key from the first source that has one, and counts the requests. */
export class RequestKeys implements KeyFinder {
  readonly headers: ReadonlySet<string>;
  readonly counts = { present: 0, absent: 0 };

  constructor(
    private readonly sources: readonly KeySource[],
    private readonly logger: Logger,
  ) {
    this.headers = new Set(sources.flatMap(headersOf));
  }

  find(target: string, fields: readonly string[]): string | null {
    for (const source of this.sources) {
      const values = valuesOf(source, target, fields);
      if (values.length === 0) continue;
      this.counts.present++;
      return onlyKey(values, source.name);
    }
    if (++this.counts.absent === KEYLESS_UNTIL_WARNING && this.counts.present === 0) this.#warn();
    return null;
  }

  /** The finder for a request from another node's router, which has found the key already. */
  fixed(key: string): KeyFinder {
    return { headers: this.headers, find: () => key };
  }

  #warn(): void {
    const places = this.sources.map(({ kind, name }) => `the ${kind} ${name}`).join(" or ");
    this.logger.warn(
      `none of ${KEYLESS_UNTIL_WARNING} requests had a key in ${places}, and requests without a key stay in their pod: check route.key (--route-key)`,
    );
  }
}

function headersOf({ kind, name }: KeySource): string[] {
  if (kind === "cookie") return ["cookie"];
  if (kind === "query" || kind === "path") return [];
  const header = name.toLowerCase();
  return header === "x-forwarded-host" ? [header, "host"] : [header];
}

function valuesOf(source: KeySource, target: string, fields: readonly string[]): string[] {
  switch (source.kind) {
    case "header":
      return headerValues(source.name, target, fields);
    case "query":
      return queryValues(source.name, target);
    case "cookie":
      return cookieValues(source.name, fields);
    case "path":
      return pathValues(source, target);
    case "header or query": {
      const header = source.name.toLowerCase();
      const values = headerValues(header, target, fields);
      if (!target.includes("?")) return values;
      // As in 0.11.0, the parameter counts in lower case too.
      const names = header === source.name ? [header] : [source.name, header];
      return values.concat(...names.map((name) => queryValues(name, target)));
    }
  }
}

function onlyKey(values: readonly string[], name: string): string {
  const [key = ""] = values;
  if (values.length > 1) throw new RefusedRequest(400, `${name} is given twice: give it once`);
  if (key === "") throw new RefusedRequest(400, `${name} is empty: give a key, or omit it`);
  try {
    checkKey(key);
  } catch (error) {
    throw new RefusedRequest(400, messageOf(error));
  }
  return key;
}

/** The values that the application gets for a header. */
function headerValues(name: string, target: string, fields: readonly string[]): string[] {
  if (name === "host") return hostValues(target, fields);
  const values = fieldValues(name, fields);
  if (name === "x-forwarded-host" && values.length === 0) return hostValues(target, fields);
  // HTTP/2 clients may split the header of cookies.
  return (name === "cookie" && values.length > 1 ? [values.join("; ")] : values).map(decodeUtf8);
}

/** The different hosts that a request names. */
function hostValues(target: string, fields: readonly string[]): string[] {
  const inTarget = ABSOLUTE_TARGET.exec(target)?.[1] ?? "";
  const hosts = [inTarget, ...fieldValues(":authority", fields), ...fieldValues("host", fields)];
  return [...new Set(hosts)].filter((host) => host !== "").map(decodeUtf8);
}

function fieldValues(name: string, fields: readonly string[]): string[] {
  const values: string[] = [];
  for (let at = 0; at < fields.length; at += 2) {
    if (fields[at] === name) values.push(trimBlanks(fields[at + 1] as string));
  }
  return values;
}

function queryValues(name: string, target: string): string[] {
  const start = target.indexOf("?");
  if (start < 0) return [];
  const query = target.slice(start);
  if (!query.includes(name) && !query.includes("%")) return [];
  return new URLSearchParams(escapeBytes(query)).getAll(name);
}

/** The different values of a cookie. A browser repeats a cookie for each of its paths, and may keep an empty one. */
function cookieValues(name: string, fields: readonly string[]): string[] {
  const values = fieldValues("cookie", fields)
    .flatMap((header) => header.split(";"))
    .map((cookie) => /^([^=]*)=(.*)$/.exec(cookie) ?? [])
    .filter(([, found = ""]) => trimBlanks(found) === name)
    .map(([, , value = ""]) => decodeEscapes(trimBlanks(value).replace(/^"(.*)"$/, "$1")));
  return [...new Set(values)].filter((value) => value !== "");
}

function pathValues(pattern: PathPattern, target: string): string[] {
  const [path = ""] = escapeBytes(target).replace(ABSOLUTE_TARGET, "").split("?", 1);
  const key = matchPath(pattern, path);
  if (path.startsWith("/") && UNRESOLVED_PATH.test(path)) {
    const resolved = new URL(`http://host${path}`).pathname;
    if (matchPath(pattern, resolved) !== key) {
      throw new RefusedRequest(400, "the path has no clear key: send it without ., .. and \\");
    }
  }
  return key === null ? [] : [key];
}

/** Ignores letter case and repeated slashes, as some applications do: their requests must not miss the owner. */
function matchPath({ segments, keyIndex, isPrefix }: PathPattern, path: string): string | null {
  const given = path.split("/").filter((segment) => segment !== "");
  if (isPrefix ? given.length < segments.length : given.length !== segments.length) return null;
  const decoded = (index: number) => decodeEscapes(given[index] as string);
  const matches = segments.every(
    (segment, index) => segment === null || segment === decoded(index).toLowerCase(),
  );
  return matches ? decoded(keyIndex) : null;
}

/** Decodes `%` escapes as in a query, except that `+` stays. */
function decodeEscapes(latin1: string): string {
  const escaped = escapeBytes(latin1);
  if (!escaped.includes("%")) return escaped;
  const query = `key=${escaped.replace(/[+&]/g, encodeURIComponent)}`;
  return new URLSearchParams(query).get("key") as string;
}

/** Replaces the bytes that are not ASCII by `%` escapes. */
function escapeBytes(latin1: string): string {
  return latin1.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
}

function decodeUtf8(latin1: string): string {
  if (!NOT_ASCII.test(latin1)) return latin1;
  try {
    return decodeStrictUtf8WithBom(Buffer.from(latin1, "latin1"));
  } catch {
    throw new RefusedRequest(400, "the key is not UTF-8: send it in the query, percent-encoded");
  }
}

/** Removes spaces and tabs around a text. `trim` would also remove the byte 0xa0, which ends "à" in UTF-8. */
function trimBlanks(latin1: string): string {
  const isBlank = (at: number) => latin1[at] === " " || latin1[at] === "\t";
  let start = 0;
  let end = latin1.length;
  while (start < end && isBlank(start)) start++;
  while (end > start && isBlank(end - 1)) end--;
  return latin1.slice(start, end);
}
