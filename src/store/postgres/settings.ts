import type { CallOptions } from "../../runtime/runtime.ts";
import { timeLeft } from "../calls.ts";
import { checkSetting } from "../argument-checks.ts";
import { settingRow } from "../reserved-names.ts";
import type { SettingStore } from "../ports.ts";
import { type GuardedWriter, writeGuard } from "./connection/guarded-writer.ts";
import type { Tables } from "./schema/tables.ts";
import { pastPrefix } from "./sql.ts";

/** Settings as rows of the lock table with only a name and a writer. */
export function postgresSettings(writer: GuardedWriter, tables: Tables): SettingStore {
  const table = tables.lock;
  const find = `SELECT writer FROM ${table} WHERE name = $1`;
  const findAll = `SELECT name, writer FROM ${table} WHERE name >= $1 AND name < $2`;
  const insert = `INSERT INTO ${table} (name, token, heartbeat, timeline, lease_ms, writer)
    SELECT $1, 0, 0, '', 0, $2 WHERE ${writeGuard(tables, 3)} ON CONFLICT DO NOTHING RETURNING writer`;
  const update = `UPDATE ${table} SET writer = $2 WHERE name = $1 AND writer = $3
    AND ${writeGuard(tables, 4)} RETURNING writer`;

  async function readRow(row: string, options: CallOptions): Promise<string | null> {
    const [found] = await writer.lane.read("read a setting", options, find, [row]);
    return found === undefined ? null : String(found.writer);
  }

  return {
    read: async (name, options = {}) => readRow(settingRow(name), options),

    async list(prefix, options = {}) {
      const start = settingRow(prefix);
      const range = [start, pastPrefix(start)];
      const rows = await writer.lane.read("list settings", options, findAll, range);
      return new Map(rows.map((row) => [String(row.name).slice(start.length), String(row.writer)]));
    },

    async change(name, from, to, options = {}) {
      const row = checkSetting(name, to);
      const rest = timeLeft(writer.runtime.clock, options);
      const changed = await (from === null
        ? writer.write("change a setting", options, insert, [row, to])
        : writer.write("change a setting", options, update, [row, to, from]));
      return changed.length === 1 ? to : readRow(row, rest());
    },
  };
}
