import type { TableNames } from "../../adapter.ts";

/** The log's tables, and the objects of its order, as SQL text. */
export interface LogTables {
  /** The log table's bare name. */
  readonly logName: string;
  /** `logtable`. */
  readonly log: string;
  /** `logtable_keys`. */
  readonly keys: string;
  /** `logtable_inbox`, which exists only after a node's `--inbox` or `hedgerow schema inbox`. */
  readonly inbox: string;
  /** The index `logtable_order`. */
  readonly orderIndex: string;
  /** The sequence `logtable_clock`. */
  readonly clock: string;
  /** The functions `logtable_tick`, `logtable_stamp` and `logtable_commit`. */
  readonly tick: string;
  readonly stamp: string;
  readonly commit: string;
}

/** The four tables as SQL text: quoted, and qualified by their schema. Statements name tables in no other way. */
export interface Tables extends LogTables {
  /** `locktable`. */
  readonly lock: string;
  /** `locktable_last`. */
  readonly lastTokens: string;
}

/** Qualifies the names. Without a schema, the session's `search_path` decides. */
export function qualifyTables({ lockTable, logTable }: TableNames, schema: string | null): Tables {
  return {
    lock: qualify(schema, lockTable),
    lastTokens: qualify(schema, `${lockTable}_last`),
    ...qualifyLog(logTable, (name) => qualify(schema, name)),
  };
}

export function qualifyLog(logName: string, qualifyName: (name: string) => string): LogTables {
  return {
    logName,
    log: qualifyName(logName),
    keys: qualifyName(`${logName}_keys`),
    inbox: qualifyName(`${logName}_inbox`),
    orderIndex: qualifyName(`${logName}_order`),
    clock: qualifyName(`${logName}_clock`),
    tick: qualifyName(`${logName}_tick`),
    stamp: qualifyName(`${logName}_stamp`),
    commit: qualifyName(`${logName}_commit`),
  };
}

export function qualify(schema: string | null, name: string): string {
  return schema === null ? quoteName(name) : `${quoteName(schema)}.${quoteName(name)}`;
}

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
