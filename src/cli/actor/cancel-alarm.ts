import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { changeAlarm } from "./change-alarm.ts";
import { ALARM_OPERANDS } from "./operands.ts";

export default command({
  operands: ALARM_OPERANDS,
  flags: CLIENT_FLAGS,
  run: (context, config, operands) =>
    changeAlarm(context, config, operands, { case: "cancel", value: true }),
});
