import type { HedgerowClient } from "../../client/api.ts";
import { HedgerowError, messageOf, usageError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { MAX_PAGE_CALLS } from "../../actors/inbox/admin/listed-call.ts";
import type { CliContext } from "../context.ts";
import { printJson } from "../output.ts";
import { callCount } from "./call-output.ts";
import { readCalls } from "./print-calls.ts";

interface PrefixDiscard {
  readonly prefix: string;
  /** Empty: the calls of all methods. */
  readonly method: string;
  readonly yes: boolean;
  readonly json: boolean;
}

/** Lists the calls, asks, and then deletes them by their ids. So a call that is queued after the question stays. */
export async function discardPrefix(
  context: CliContext,
  client: HedgerowClient,
  { prefix, method, yes, json }: PrefixDiscard,
): Promise<void> {
  const ids: string[] = [];
  for await (const calls of readCalls(client, { prefix, troubled: false }))
    for (const { id, message } of calls)
      if (method === "" || methodOf(message) === method) ids.push(id);
  const ofMethod = method === "" ? "" : ` of the method ${JSON.stringify(method)}`;
  const which = `${ofMethod} under ${JSON.stringify(prefix)}`;
  if (ids.length > 0 && !yes) await confirm(context, callCount(ids.length) + which);

  let discarded = 0;
  // The last calls go first. Otherwise a key's later calls could run between two requests.
  for (let end = ids.length; end > 0; end -= MAX_PAGE_CALLS) {
    const page = ids.slice(Math.max(0, end - MAX_PAGE_CALLS), end);
    const response = await client
      .discardQueuedCalls({ prefix, chosen: { ids: page } })
      .catch((error: unknown) => Promise.reject(discardError(error, discarded)));
    discarded += response.discarded;
  }
  if (json) printJson(context.stdout, { prefix, method: method || null, discarded });
  else if (discarded === 0) context.stderr.write(`there is no queued call${which}\n`);
  else context.stdout.write(`discarded ${callCount(discarded)}${which}\n`);
}

/** Undefined for a message of another form, such as one for `keyStates`. */
function methodOf(message: string): unknown {
  try {
    return (JSON.parse(message) as { readonly method?: unknown } | null)?.method;
  } catch {
    return undefined;
  }
}

/** Throws unless the user types y. */
async function confirm({ takeKeys, stderr, stop }: CliContext, calls: string): Promise<void> {
  const answer = Promise.withResolvers<string>();
  const releaseKeys = takeKeys(answer.resolve);
  if (releaseKeys === null)
    throw usageError(`this would discard ${calls}, which cannot be undone: confirm with --yes`);
  const unfollow = onAbort(stop, () => answer.resolve(""));
  stderr.write(`Discard ${calls}? This cannot be undone. [y/N] `);
  const typed = await answer.promise;
  unfollow();
  releaseKeys();
  stderr.write("\n");
  if (!/^y(es)?\s*$/i.test(typed))
    throw new HedgerowError("canceled", "no call was discarded: answer y, or give --yes");
}

function discardError(cause: unknown, discarded: number): unknown {
  if (discarded === 0) return cause;
  const { code } = HedgerowError.from(cause);
  return new HedgerowError(code, `after discarding ${callCount(discarded)}: ${messageOf(cause)}`, {
    cause,
  });
}
