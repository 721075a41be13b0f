import { checkSetting } from "../argument-checks.ts";
import { settingRow } from "../reserved-names.ts";
import type { SettingStore } from "../ports.ts";
import type { Connection } from "./connection.ts";
import { insertOrUpdate, statement } from "./values.ts";

/** Settings as rows of the lock table with only a writer. */
export function spannerSettings(connection: Connection, lockTable: string): SettingStore {
  return {
    async read(name, options = {}) {
      const sql = `SELECT writer FROM \`${lockTable}\` WHERE name = @name`;
      const query = statement(sql, { name: settingRow(name) });
      const [[writer = null] = []] = await connection.query("read a setting", options, query);
      return writer;
    },

    async list(prefix, options = {}) {
      const start = settingRow(prefix);
      const sql = `SELECT name, writer FROM \`${lockTable}\` WHERE STARTS_WITH(name, @start)`;
      const rows = await connection.query("list settings", options, statement(sql, { start }));
      return new Map(rows.map(([name, value]) => [(name ?? "").slice(start.length), value ?? ""]));
    },

    async change(name, from, to, options = {}) {
      const row = checkSetting(name, to);
      return connection.readWrite("change a setting", options, async (transaction) => {
        const [[writer = null] = []] = await transaction.read(lockTable, [row], ["writer"]);
        if (writer !== from) return writer;
        transaction.write(insertOrUpdate(lockTable, { name: row, writer: to }));
        return to;
      });
    },
  };
}
