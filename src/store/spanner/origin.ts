import type { CallOptions } from "../../runtime/runtime.ts";
import type { SettingStore } from "../ports.ts";
import { settingRow } from "../reserved-names.ts";
import { newHoldValue, RESTORE_HOLD_SETTING } from "../restore-hold.ts";
import type { Connection } from "./connection.ts";
import { insertOrUpdate } from "./values.ts";

/** The setting with the name of the database in which nodes last ran on these tables. */
const ORIGIN_SETTING = "origin";

/** Stores the database's name. If the tables have another, they are a restored backup or a copy, and get the hold. */
export async function recordOrigin(
  connection: Connection,
  settings: SettingStore,
  lockTable: string,
  options: CallOptions,
): Promise<void> {
  const { database, runtime } = connection;
  if ((await settings.read(ORIGIN_SETTING, options)) === database) return;
  const origin = settingRow(ORIGIN_SETTING);
  await connection.readWrite("write the origin", options, async (transaction) => {
    const [[stored = null] = []] = await transaction.read(lockTable, [origin], ["writer"]);
    if (stored === database) return;
    transaction.write(insertOrUpdate(lockTable, { name: origin, writer: database }));
    const hold = { name: settingRow(RESTORE_HOLD_SETTING), writer: newHoldValue(runtime.random) };
    if (stored !== null) transaction.write(insertOrUpdate(lockTable, hold));
  });
}
