import type {
  AlarmStatus,
  ChangeAlarmRequest,
  ChangeAlarmResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { HedgerowError } from "../../errors.ts";
import { maybeChangedError, mayHaveWritten } from "../../actors/admin/unknown-outcomes.ts";
import { describeAlarm } from "../../actors/alarms/key-alarms.ts";
import { alarmJson } from "../alarms/alarm-output.ts";
import { withClient } from "../client.ts";
import type { CliContext } from "../context.ts";
import type { Config } from "../flag.ts";
import type { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { timeCell } from "../schedules/run-output.ts";

type Change = ChangeAlarmRequest["change"];

/** Makes the change and prints its result. Returns the exit code: 1 if a new time or a cancellation came too late. */
export async function changeAlarm(
  context: CliContext,
  config: Config<typeof CLIENT_FLAGS>,
  [key = "", name = ""]: readonly string[],
  change: Change,
): Promise<number> {
  const response = await withClient(context, config, (client) =>
    client.changeAlarm({ key, name, change }).catch((error: unknown) => {
      throw mayHaveWritten(error) || HedgerowError.is(error, "canceled")
        ? maybeChangedError(key, error)
        : error;
    }),
  );
  const { changed, fired, previous, alarm } = response;
  if (config.json) {
    const jsonOf = (status: AlarmStatus | undefined) => (status ? alarmJson(status) : null);
    const alarms = { previous: jsonOf(previous), alarm: jsonOf(alarm) };
    printJson(context.stdout, { key, ...(name && { name }), changed, fired, ...alarms });
  } else {
    const subject = `${describeAlarm(name)} of ${JSON.stringify(key)}`;
    context.stdout.write(`${subject} ${outcomeText(response)}\n`);
  }
  if (changed && change.case !== "retry" && previous?.attempts)
    context.stderr.write(attemptsWarning(previous));
  return fired && change.case !== "retry" ? 1 : 0;
}

/** The change has dropped the only record of these attempts. */
function attemptsWarning({ attempts, error }: AlarmStatus): string {
  const count = `${attempts} failed or interrupted ${attempts === 1 ? "attempt" : "attempts"}`;
  const last = error === "" ? "no error was stored" : `last error: ${oneLine(error)}`;
  return `warning: the alarm had ${count} (${last}): check for effects outside that the state lacks, such as a charge\n`;
}

function outcomeText({ changed, fired, previous, alarm }: ChangeAlarmResponse): string {
  const before = previous?.time ? `was due at ${timeCell(previous.time)}` : "had failed";
  const due = alarm?.time ? `is due at ${timeCell(alarm.time)}` : "has failed";
  if (fired) {
    const next = alarm ? due : `${before}, and is canceled`;
    const sequel = previous ? `its handler's next one ${next}` : "it is no longer set";
    return `has fired while this command waited${changed ? "" : ", so nothing was changed"}: ${sequel}`;
  }
  if (!changed) return `awaits no retry, and still ${due}: set-alarm gives it another time`;
  return `${alarm ? due : "is canceled"}${previous ? `; it ${before}` : ""}`;
}
