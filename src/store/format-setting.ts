import type { CallOptions } from "../runtime/runtime.ts";
import type { SettingStore, Store } from "./ports.ts";

// The setting `log-format` names the format that all readers of the log table support. It only rises. Its text is the
// format's number, and on Spanner ` no-go-readers` may follow. Tables without the setting have format 1.

export const LOG_FORMAT_SETTING = "log-format";

/** The first format with deletes, expiry and transactions. */
export const MARKS_FORMAT = 2;

/** The setting's text for a lock table and a log table that are created together. */
export const NEW_TABLES_FORMAT = String(MARKS_FORMAT);

const NO_GO_READERS = "no-go-readers";

export interface FormatSetting {
  readonly format: number;
  /** Whether an operator has declared that no program of Go's hedge reads the table. */
  readonly noGoReaders: boolean;
}

/** Whether programs of Go's hedge can use this kind of store. Nodes cannot detect such programs. */
export function mayHaveGoReaders({ semaphores }: Pick<Store, "semaphores">): boolean {
  return semaphores?.hasOtherWriters === true;
}

export async function readFormatSetting(
  settings: SettingStore,
  options: CallOptions,
): Promise<FormatSetting> {
  return parseSetting(await settings.read(LOG_FORMAT_SETTING, options));
}

/** Raises the format to MARKS_FORMAT, and never clears `noGoReaders`. Returns the setting afterwards. */
export async function raiseFormatSetting(
  settings: SettingStore,
  noGoReaders: boolean,
  options: CallOptions,
): Promise<FormatSetting> {
  let text = await settings.read(LOG_FORMAT_SETTING, options);
  for (;;) {
    const stored = parseSetting(text);
    if (stored.format >= MARKS_FORMAT && (stored.noGoReaders || !noGoReaders)) return stored;
    const format = Math.max(stored.format, MARKS_FORMAT);
    const raised = noGoReaders ? `${format} ${NO_GO_READERS}` : String(format);
    text = await settings.change(LOG_FORMAT_SETTING, text, raised, options);
  }
}

function parseSetting(text: string | null): FormatSetting {
  const [number, ...flags] = text?.split(" ") ?? [];
  return { format: Number(number) || 1, noGoReaders: flags.includes(NO_GO_READERS) };
}
