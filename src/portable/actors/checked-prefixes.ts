import { usageError } from "../../errors.ts";
import { checkFilled, MAX_KEY_BYTES } from "../../limits.ts";
import { isObject, kindOf } from "../../runtime/value-kinds.ts";
import { checkedActor } from "./checked-actor.ts";
import { type CheckedKeyState, checkedKeyState } from "./checked-key-state.ts";

/**
 * Checks the options `keyStates` and `actors`, and returns the handlers by prefix. `caller` begins each error, as in
 * "attach: ". Throws `invalid_argument`, and `too_large` for a long prefix.
 */
export function checkedPrefixes(
  caller: string,
  { keyStates = {}, actors = [] }: { readonly keyStates?: unknown; readonly actors?: unknown },
): Map<string, CheckedKeyState> {
  const what = `${caller}keyStates`;
  if (!isObject(keyStates) || Symbol.iterator in keyStates) {
    const kind = isObject(keyStates) ? "a collection" : kindOf(keyStates);
    throw usageError(`${what} is ${kind}: give an object such as { "games/": keyState(…) }`);
  }
  if (!Array.isArray(actors))
    throw usageError(`${caller}actors is ${kindOf(actors)}: give an array such as [Auction]`);
  const checked = new Map<string, CheckedKeyState>();
  for (const [prefix, handlers] of Object.entries(keyStates)) {
    checkFilled(`${what}: a prefix`, prefix, MAX_KEY_BYTES);
    checkOverlap(what, prefix, checked.keys());
    checked.set(prefix, checkedKeyState(`${what}[${JSON.stringify(prefix)}]`, handlers));
  }
  for (const [index, given] of actors.entries()) {
    const actor = checkedActor(`${caller}actors[${index}]`, given);
    checkOverlap(`${caller}actors`, actor.prefix, checked.keys());
    checked.set(actor.prefix, actor);
  }
  return checked;
}

function checkOverlap(what: string, prefix: string, others: Iterable<string>): void {
  for (const other of others) {
    if (!other.startsWith(prefix) && !prefix.startsWith(other)) continue;
    const problem = `the prefixes ${JSON.stringify(other)} and ${JSON.stringify(prefix)} overlap`;
    throw usageError(`${what}: ${problem}: let neither begin with the other`);
  }
}
