import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { usageError } from "../../errors.ts";
import { MAX_ALARM_DELAY_MS } from "../../portable/actors/step-calls.ts";
import { parseDuration } from "../../runtime/duration.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { changeAlarm } from "./change-alarm.ts";
import { ALARM_OPERANDS } from "./operands.ts";

/** Milliseconds that --at may lie in the past. An earlier time is probably mistyped, and would fire the alarm at once. */
const MAX_PAST_MS = 60_000;

const delay = values.readable(
  "DURATION",
  "give a number with its unit, as in 0s, 90m or 30d, and at most 50 years",
  (text) => {
    const ms = parseDuration(text) ?? Infinity;
    return ms <= MAX_ALARM_DELAY_MS ? ms : undefined;
  },
);

export default command({
  operands: ALARM_OPERANDS,
  flags: {
    ...typedFlags("Alarm", {
      at: {
        ...values.orNothing(values.time),
        help: "fire at this time, such as 2030-01-31T09:00:00Z",
      },
      in: {
        ...values.orNothing(values.erasing(delay)),
        help: "fire after this delay, such as 30d; 0s means now",
      },
    }),
    ...CLIENT_FLAGS,
  },
  run(context, config, operands) {
    if ((config.at === null) === (config.in === null))
      throw usageError("the alarm needs one time: give either --at or --in");
    const now = context.runtime.clock.wallMicros() / 1e3;
    const at = config.at ?? now + (config.in ?? 0);
    if (at < now - MAX_PAST_MS)
      throw usageError(
        "--at is in the past: correct the time, or give --in 0s to fire the alarm now",
      );
    const value = timestampFromMs(Math.ceil(at));
    return changeAlarm(context, config, operands, { case: "set", value });
  },
});
