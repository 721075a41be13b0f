import { usageError } from "../../errors.ts";
import { type Environment, environmentName, type FlagSet, isTyped } from "../flag.ts";

/** Variables that Kubernetes sets for services called `hedgerow` or `hedgerow-...`, such as HEDGEROW_PORT_8080_TCP. */
const SERVICE_LINK = /_SERVICE_(HOST|PORT)(_|$)|_PORT(_\d+_(TCP|UDP|SCTP)(_|$)|$)/;
const PREFIX = "HEDGEROW_";
/** Shorter names, without the prefix, may differ by one letter, others by two. */
const LONG_NAME = 5;
/** A warning never suggests this variable: it turns the tokens off, and is similar to HEDGEROW_TOKEN. */
const OPEN_VARIABLE = environmentName("open");
/** The settings that decide which cluster a node joins. */
const CLUSTER_SETTINGS = ["store", "lockName", "lockTable", "logTable"];
/** The settings that decide who may call a node. Even on loopback, a proxy may pass on the calls of other machines. */
const TOKEN_SETTINGS = ["clientTokens", "clientTokenFile"];

/**
 * Throws `invalid_argument` if such a setting is missing, while a variable differs from its name by one typing mistake.
 * The node would get ready, and grant the locks that its intended cluster grants too, or serve anyone.
 */
export function checkMistypedVariables(argv: readonly string[], environment: Environment): void {
  const isGiven = (key: string) =>
    environment[environmentName(key)] !== undefined || isTyped(argv, key);
  const check = (key: string, effect: string) => {
    const meant = environmentName(key);
    const name = Object.keys(environment).find(
      (each) => each.startsWith(PREFIX) && editDistance(each, meant) === 1,
    );
    if (name !== undefined)
      throw usageError(`${name} is not a setting, so this node would ${effect}: set ${meant}`);
  };
  for (const key of CLUSTER_SETTINGS) if (!isGiven(key)) check(key, "be in another cluster");
  if ([...TOKEN_SETTINGS, "open"].some(isGiven)) return;
  for (const key of TOKEN_SETTINGS) check(key, "take calls without a token");
}

/** Returns a warning for each variable whose name is similar to that of a flag. Other programs may use the prefix. */
export function variableWarnings(environment: Environment, flags: FlagSet): string[] {
  const known = Object.keys(flags).map(environmentName);
  const suggested = known.filter((name) => name !== OPEN_VARIABLE);
  return Object.keys(environment).flatMap((name) => {
    if (!name.startsWith(PREFIX) || known.includes(name) || SERVICE_LINK.test(name)) return [];
    const most = name.length - PREFIX.length < LONG_NAME ? 1 : 2;
    const distances = suggested.map((each) => ({ each, distance: editDistance(name, each) }));
    const [nearest] = distances.sort((a, b) => a.distance - b.distance);
    if (nearest === undefined || nearest.distance > most) return [];
    return [`${name} is not a setting and has no effect: set ${nearest.each}`];
  });
}

/** Letters to insert, delete or replace, and pairs of neighbors to swap. */
function editDistance(a: string, b: string): number {
  let previous: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (const [j, other] of [...b].entries()) {
      const replaced = (row[j] ?? 0) + (letter === other ? 0 : 1);
      const isSwap = letter === b[j - 1] && other === a[i - 1];
      const swapped = isSwap ? (previous[j - 1] ?? 0) + 1 : Infinity;
      next.push(Math.min(replaced, swapped, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    [previous, row] = [row, next];
  }
  return row.at(-1) ?? 0;
}
