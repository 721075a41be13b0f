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

/**
 * Throws `invalid_argument` if such a setting is missing, while a variable differs from its name by one letter. The node
 * would get ready, and grant the locks that its intended cluster grants too.
 */
export function checkClusterVariables(argv: readonly string[], environment: Environment): void {
  for (const key of CLUSTER_SETTINGS) {
    const meant = environmentName(key);
    if (environment[meant] !== undefined || isTyped(argv, key)) continue;
    const name = Object.keys(environment).find(
      (each) => each.startsWith(PREFIX) && editDistance(each, meant) === 1,
    );
    if (name === undefined) continue;
    throw usageError(
      `${name} is not a setting, so this node would be in another cluster: set ${meant}`,
    );
  }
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

/** Letters to insert, delete or replace. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (const [j, other] of [...b].entries()) {
      const replaced = (row[j] ?? 0) + (letter === other ? 0 : 1);
      next.push(Math.min(replaced, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}
