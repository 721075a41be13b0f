// Common rules for reading text that people write, in files, flags or variables.

interface TextLine {
  /** From 1. */
  readonly number: number;
  readonly text: string;
}

/** The lines with content, without surrounding white space. Skips empty lines and comments with `#`. */
export function contentLines(text: string): TextLine[] {
  return text
    .split(/\r\n|\n|\r/)
    .map((line, index) => ({ number: index + 1, text: line.trim() }))
    .filter((line) => line.text !== "" && !line.text.startsWith("#"));
}

/** Calls `take` with each complete line of the bytes that it gets, and with at most `maxLength` characters of it. */
export function lineReader(
  take: (line: string) => void,
  maxLength = Infinity,
): (bytes: Uint8Array) => void {
  const decoder = new TextDecoder();
  let rest = "";
  return (bytes) => {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
    rest = (lines.pop() ?? "").slice(0, maxLength);
    for (const line of lines) take(line.slice(0, maxLength));
  };
}

/** The text without the quotes around it, if there are any. */
export function unquoted(text: string): string {
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;
}

/**
 * A setting's text without surrounding white space and quotes. A variable read from a file may end with white space,
 * and `docker run --env-file` keeps quotes.
 */
export function settingText(text: string): string {
  return unquoted(text.trim()).trim();
}

/** A URL for logs and errors, without user, password and query. Leaves out the rest, too, if it may hold a password. */
export function shownUrl(text: string): string {
  const [, scheme = "", rest = ""] = /^(\s*[a-z][\w+.-]*:\/*)?(.*)$/is.exec(text) ?? [];
  const user = rest.lastIndexOf("@");
  const query = rest.search(/[?#=]/); // = as in PostgreSQL's host=a password=b
  if (user !== -1 && (query !== -1 || rest.includes(","))) return `${scheme}...`;
  return scheme + (query === -1 ? rest.slice(user + 1) : rest.slice(0, query));
}
