import { ALARM_COLUMNS, alarmCells, alarmJson } from "../alarms/alarm-output.ts";
import { HedgerowError } from "../../errors.ts";
import type { AlarmStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { entryJson } from "../keys/entry-output.ts";
import { printJson, table } from "../output.ts";
import { timeCell } from "../schedules/run-output.ts";
import { ACTOR_OPERAND } from "./operands.ts";

export default command({
  operands: ACTOR_OPERAND,
  flags: CLIENT_FLAGS,
  async run(context, config, [key = ""]) {
    const { state, alarms, owner, declared } = await withClient(context, config, (client) =>
      client.getActor({ key }),
    );
    if (state === undefined && alarms.length === 0) {
      const problem = `${JSON.stringify(key)} has no state`;
      throw new HedgerowError("not_found", `${problem}: give a key that "hedgerow keys" lists`);
    }
    if (config.json) {
      return printJson(context.stdout, {
        key,
        state: state === undefined ? null : entryJson(state),
        alarms: alarms.map(alarmJson),
        owner: owner || null,
        declaredAlarms: declared?.names ?? null,
      });
    }
    const facts = table([
      ["key", key],
      ["owner", owner || "none"],
      ["written", timeCell(state?.timestamp)],
      ["version", state?.version ?? "-"],
      ["state", state?.value ?? "none"],
    ]);
    context.stdout.write(`${facts}\n${alarms.length === 0 ? "no alarms\n" : alarmsTable(alarms)}`);
    const unset = declared?.names.filter(
      (name) => !alarms.some((set) => (set.name ?? "") === name),
    );
    if (unset?.length)
      context.stdout.write(`\ndeclared, but not set: ${unset.map(nameCell).join(", ")}\n`);
  },
});

function alarmsTable(alarms: readonly AlarmStatus[]): string {
  const rows = alarms.map((alarm) => ({ ...alarmCells(alarm), key: nameCell(alarm.name) }));
  return table([{ ...ALARM_COLUMNS, key: "ALARM" }, ...rows].map((row) => Object.values(row)));
}

function nameCell(name: string | undefined): string {
  return name || "(no name)";
}
