import { maybeChangedActivityError, mayHaveWritten } from "../../actors/admin/unknown-outcomes.ts";
import { HedgerowError } from "../../errors.ts";
import { ActivityAction, type ChangeActivityResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { activityJson, phaseText } from "../activities/activity-output.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { ACTIVITY_OPERANDS } from "./operands.ts";

/** The command of one action. It exits with 1 if a cancellation comes after the result. */
export function changeActivityCommand(action: ActivityAction) {
  return command({
    operands: ACTIVITY_OPERANDS,
    flags: CLIENT_FLAGS,
    async run(context, config, [key = "", id = ""]) {
      const response = await withClient(context, config, (client) =>
        client.changeActivity({ key, id, action }).catch((error: unknown) => {
          throw mayHaveWritten(error) || HedgerowError.is(error, "canceled")
            ? maybeChangedActivityError(key, error)
            : error;
        }),
      );
      const { changed, activity } = response;
      if (config.json) {
        const after = activity ? activityJson(activity) : null;
        printJson(context.stdout, { key, id, changed, activity: after });
      } else {
        const subject = `the activity ${activity?.name ?? id} of ${JSON.stringify(key)}`;
        context.stdout.write(`${oneLine(`${subject} ${outcomeText(action, response)}`)}\n`);
      }
      return action === ActivityAction.CANCEL && activity?.outcome === "result" ? 1 : 0;
    },
  });
}

function outcomeText(
  action: ActivityAction,
  { changed, activity }: ChangeActivityResponse,
): string {
  if (activity === undefined)
    return "is discarded: neither `done` nor `failed` follows, so check whether the state still waits for it";
  const { phase, outcome } = activity;
  if (action === ActivityAction.RETRY) {
    if (!changed) return `awaits no retry: it is ${phaseText(activity)}`;
    if (outcome === "") return "is due again";
    return `keeps its outcome, and its \`${outcome === "result" ? "done" : "failed"}\` is due again`;
  }
  if (outcome === "result") return "has a result already, so it is not canceled: `done` follows";
  if (phase === "running")
    return "is canceled, and its attempt is signaled: `done` follows if that returns all the same";
  if (phase === "failed")
    return "is canceled, but its `failed` keeps failing: repair that step, or discard the activity";
  return "is canceled: `failed` follows, if it declares one";
}
