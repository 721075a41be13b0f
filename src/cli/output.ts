import { oneLine } from "../observe/format.ts";
import { type Logger, silentLogger } from "../observe/logger.ts";
import type { CliContext, Output } from "./context.ts";
import { decodeStrictUtf8WithBom, decodeUtf8 } from "../runtime/utf8.ts";

type Rows = readonly (readonly string[])[];

const OUTER_SPACE = /(?<=^|[/:])\s+|(?<!\s)\s+(?=[/:]|$)/g;

/** A key for people. White space at its ends and beside its separators is escaped, or two keys would look the same. */
export function keyText(key: string): string {
  const escapeSpace = (space: string) => `\\u${space.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return oneLine(key).replace(OUTER_SPACE, (spaces) => spaces.replace(/\s/g, escapeSpace));
}

/** Formats rows as aligned columns, with the heading as first row. */
export function table(rows: Rows, widths: readonly number[] = columnWidths(rows)): string {
  const lines = rows.map((row) => {
    const cells = row.map((cell, i) => pad(oneLine(cell), widths[i] ?? 0));
    return `${cells.join("  ").trimEnd()}\n`;
  });
  return lines.join("");
}

export function columnWidths(rows: Rows): number[] {
  const safe = rows.map((row) => row.map(oneLine));
  return (safe[0] ?? []).map((_, column) =>
    safe.reduce((widest, row) => Math.max(widest, Bun.stringWidth(row[column] ?? "")), 0),
  );
}

function pad(text: string, width: number): string {
  return text + " ".repeat(Math.max(0, width - Bun.stringWidth(text)));
}

interface PageStyle<Column extends string> {
  /** Prints one JSON array instead of a table. */
  readonly json: boolean;
  /** Titles of the table's columns, by the keys of the rows. */
  readonly columns: Readonly<Record<Column, string>>;
  /** Remark for people if there are no rows; null for no remark. */
  readonly none: string | null;
}

/** Prints each page of rows when it arrives. */
export async function printPages<Column extends string>(
  { stdout, stderr }: CliContext,
  pages: AsyncIterable<readonly Readonly<Record<NoInfer<Column>, string>>[]>,
  { json, columns, none }: PageStyle<Column>,
): Promise<void> {
  const write = (text: string) => stdout.writeBytes(new TextEncoder().encode(text));
  let isFirst = true;
  let widths: readonly number[] | undefined;
  for await (const rows of pages) {
    if (rows.length === 0) continue;
    if (json) {
      await write((isFirst ? "[" : ",") + rows.map((row) => JSON.stringify(row)).join());
    } else {
      const names = Object.keys(columns) as Column[];
      const cells = rows.map((row) =>
        names.map((name) => (name === "key" ? keyText(row[name]) : row[name])),
      );
      if (isFirst) cells.unshift(Object.values<string>(columns));
      widths ??= columnWidths(cells);
      await write(table(cells, widths));
    }
    isFirst = false;
  }
  if (json) await write(isFirst ? "[]\n" : "]\n");
  else if (isFirst && none !== null) stderr.write(`${oneLine(none)}\n`);
}

/** Writes one line of JSON. */
export function printJson(output: Output, value: unknown): void {
  output.write(`${JSON.stringify(value)}\n`);
}

/** Bytes as a JSON field: text if they are UTF-8, or else base64 with another name. */
export function jsonBytes(name: string, bytes: Uint8Array): Record<string, string> {
  const text = strictText(bytes);
  return text === null ? { [`${name}Base64`]: bytes.toBase64() } : { [name]: text };
}

/** Bytes as one readable line. Escapes control characters, as tables do. */
export function readable(bytes: Uint8Array): string {
  return oneLine(decodeUtf8(bytes));
}

/** null if the bytes are not UTF-8. */
export function strictText(bytes: Uint8Array): string | null {
  try {
    return decodeStrictUtf8WithBom(bytes);
  } catch {
    return null;
  }
}

/** A logger that prints the warnings of a store. */
export function warningLogger(stderr: Output): Logger {
  return { ...silentLogger, warn: (line) => stderr.write(`warning: ${line}\n`) };
}
