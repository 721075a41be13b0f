import type { HedgerowClient } from "../../client/api.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { maybeChangedCallsError, mayHaveWritten } from "../../actors/admin/unknown-outcomes.ts";
import { ACTOR_OPERAND } from "../actor/operands.ts";
import { withClient } from "../client.ts";
import type { CliContext } from "../context.ts";
import type { Config } from "../flag.ts";
import type { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { callCount } from "./call-output.ts";

export const CALL_OPERANDS = {
  ...ACTOR_OPERAND,
  "[ID]": 'id of one call, as "hedgerow inbox calls" prints it',
} as const;

interface CallChange {
  readonly done: "retried" | "discarded";
  /** What the key lacks if no call was changed, and the fix. */
  readonly missing: string;
  /** Resolves to the number of changed calls. */
  send(client: HedgerowClient): Promise<number>;
}

/** Makes the change and prints its result. Throws `not_found` if the call with the given id was not changed. */
export async function changeCalls(
  context: CliContext,
  config: Config<typeof CLIENT_FLAGS>,
  [key = "", id]: readonly string[],
  { done, missing, send }: CallChange,
): Promise<void> {
  // An unset shell variable must not choose other calls.
  if (id === "") throw usageError('ID is empty: give one that "hedgerow inbox calls" lists');
  const count = await withClient(context, config, (client) =>
    send(client).catch((error: unknown) => {
      throw mayHaveWritten(error) || HedgerowError.is(error, "canceled")
        ? maybeChangedCallsError(key, error)
        : error;
    }),
  );
  const problem = `${JSON.stringify(key)} has no ${missing}`;
  if (count === 0 && id !== undefined) throw new HedgerowError("not_found", problem);
  if (config.json) printJson(context.stdout, { key, [done]: count });
  else if (count === 0) context.stderr.write(`${problem}\n`);
  else context.stdout.write(`${done} ${callCount(count)} of ${JSON.stringify(key)}\n`);
}
