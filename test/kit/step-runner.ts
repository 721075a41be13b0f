import { type Logger, silentLogger } from "../../src/observe/logger.ts";
import { checkedPrefixes } from "../../src/portable/actors/checked-prefixes.ts";
import { KeyStateRunner, type KeyStateRunnerOptions } from "../../src/portable/actors/run-step.ts";
import { webRandom } from "../../src/runtime/web.ts";

/** The runner of the options `keyStates` and `actors`. Its own clock stands at 0. */
export function stepRunnerOf(
  handlers: { readonly keyStates?: unknown; readonly actors?: unknown },
  {
    node = null,
    logger = silentLogger,
    inTraceOf,
  }: { node?: unknown; logger?: Logger } & Pick<KeyStateRunnerOptions, "inTraceOf"> = {},
): KeyStateRunner {
  const clock = { wallMicros: () => 0, now: () => 0 };
  return new KeyStateRunner(checkedPrefixes("", handlers), {
    node: () => node,
    clock,
    random: webRandom(),
    logger,
    inTraceOf,
  });
}
