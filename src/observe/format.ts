import type { Clock } from "../runtime/runtime.ts";
import type { LogFields, Logger } from "./logger.ts";

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
type LogLevel = (typeof LOG_LEVELS)[number];

export const LOG_FORMATS = ["pretty", "json"] as const;
type LogFormat = (typeof LOG_FORMATS)[number];

export interface LogLine {
  /** Milliseconds since the epoch. */
  readonly timeMs: number;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

/** One line without its line end: `2025-01-02T03:04:05.123Z INFO  joined  leader=10.0.0.1:8080`. */
export function formatPretty({ timeMs, level, message, fields }: LogLine): string {
  const time = new Date(timeMs).toISOString();
  return `${time} ${level.toUpperCase().padEnd(5)} ${withFields(message, fields)}`;
}

function withFields(message: string, fields: LogFields): string {
  const head = oneLine(message);
  const texts = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${quoted(String(value))}`);
  return texts.length === 0 ? head : `${head}  ${texts.join(" ")}`;
}

/** Names that formatJson itself uses. A field with one of them could replace the level. */
const OWN_NAMES: ReadonlySet<string> = new Set(["time", "level", "severity", "message"]);

/** One JSON object without a line end: time, level, severity, message, then the fields. */
export function formatJson({ timeMs, level, message, fields }: LogLine): string {
  const time = new Date(timeMs).toISOString();
  // Google Cloud's names of the levels. Without them Google Cloud shows each line as an error, or without a level.
  const severity = level === "warn" ? "WARNING" : level.toUpperCase();
  const named = Object.entries(fields).map(([name, value]) => [
    OWN_NAMES.has(name) ? `${name}_` : name,
    value,
  ]);
  // JSON escapes only the C0 controls itself. The other escapes do not change the parsed values.
  return oneLine(JSON.stringify({ time, level, severity, message, ...Object.fromEntries(named) }));
}

function quoted(text: string): string {
  return text === "" || /[\s"=]/.test(text) || hasControl(text)
    ? oneLine(JSON.stringify(text))
    : text;
}

/** Escapes control characters, so a text can neither forge a line nor control the terminal. */
export function oneLine(text: string): string {
  return hasControl(text) ? text.replace(CONTROL, escapeCharacter) : text;
}

/** Like `oneLine`, but keeps line feeds and tabs. */
export function terminalText(text: string): string {
  return text.replace(/[^\n\t]+/g, oneLine);
}

// C0, DEL, C1, line separators, and invisible characters: byte order marks, zero-width spaces, changes of direction.
const CONTROL = /[\p{Cc}\u00ad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;

function hasControl(text: string): boolean {
  return text.search(CONTROL) !== -1;
}

function escapeCharacter(character: string): string {
  if (character === "\n") return "\\n";
  if (character === "\t") return "\\t";
  if (character === "\r") return "\\r";
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

export interface LoggerOptions {
  readonly clock: Clock;
  /** Minimum level of written lines. */
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** Writes one line, including its line end. */
  readonly write: (line: string) => void;
}

/** The logger of a Hedgerow process. Users of the library pass their own `Logger`. */
export function createLogger({ clock, level: least, format, write }: LoggerOptions): Logger {
  const textOf = format === "json" ? formatJson : formatPretty;
  const logAt = (level: LogLevel) =>
    LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(least)
      ? () => {}
      : (message: string, fields: LogFields = {}) =>
          write(`${textOf({ timeMs: clock.wallMicros() / 1e3, level, message, fields })}\n`);
  return {
    debug: logAt("debug"),
    info: logAt("info"),
    warn: logAt("warn"),
    error: logAt("error"),
  };
}

/** The library's default logger: warnings and errors on stderr, as `hedgerow: task failed  task=whileLeader`. */
export const stderrLogger: Logger = {
  debug() {},
  info() {},
  warn: (message, fields = {}) => printLine("warn", message, fields),
  error: (message, fields = {}) => printLine("error", message, fields),
};

function printLine(level: "warn" | "error", message: string, fields: LogFields): void {
  try {
    console[level](`hedgerow: ${withFields(message, fields)}`);
  } catch {
    // The program has replaced the console by one that throws. No output remains, and the caller may be a renewal.
  }
}

/** A text output, such as stderr. */
export interface TextOutput {
  write(text: string): void;
  /** Written bytes that the reader has not consumed yet. */
  pendingBytes(): number;
}

/**
 * A `write` for logs that never blocks. It drops lines while the reader is more than `maxPendingBytes` behind, and
 * reports their number later. So a stalled terminal neither stops the node nor fills its memory.
 */
export function boundedWrite(
  output: TextOutput,
  maxPendingBytes = 1024 * 1024,
): (line: string) => void {
  let dropped = 0;
  return (line) => {
    if (output.pendingBytes() > maxPendingBytes) {
      dropped++;
      return;
    }
    if (dropped > 0) {
      output.write(`${dropped} log lines were dropped here: the reader was too slow\n`);
      dropped = 0;
    }
    output.write(line);
  };
}
